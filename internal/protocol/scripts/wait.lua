-- Acquires a lock if it is free, or was handed to this client. If not, the client joins the wait queue.
--
-- KEYS[1]  the lock's name
-- KEYS[2]  the wait queue, if ARGV[6] says so: a sorted set by the time at which each client began to
--          wait, in microseconds on this server's clock. A member is the client's inbox, a space, and
--          its value. The inbox is empty if the client polls. If the first client polls, its score can
--          also contain a deadline: see deadline.lua. By that time, the client has announced to ask
--          again, or handover.lua expects such an announcement.
-- KEYS[3]  the booking, if ARGV[6] says so: see booking.lua
-- ARGV[1]  the value of the client that asks
-- ARGV[2]  the time to live to set, in milliseconds
-- ARGV[3]  the client's inbox, even if it does not listen there now
-- ARGV[4]  how long the client has waited, in microseconds
-- ARGV[5]  how long the queue lasts without further requests, in milliseconds.
-- ARGV[6]  any of these words: 'queue' if KEYS[2] is the wait queue; 'listens' if the client listens to
--          its inbox; 'test' to publish an empty message there; 'again' if it may be in the queue
--          already; 'defer' to hand a free lock to the first client in the queue, if that client listens;
--          'next' to report the next client in the queue; 'within' and a number of
--          milliseconds to announce the next poll, if the client is first; 'own' to acquire the lock only
--          if the key holds the client's value, and otherwise to change nothing; 'book' and three numbers
--          to book the lock if the client is first: the number of this request, the booking's time to live,
--          and the latest time at which the request may arrive, both in milliseconds. With a time to live of
--          0, the request books nothing. If it acquires the lock, it still deletes its client's booking.
--
-- Reply: {state, ttl, place, owner, next, heard, arrival}
--   state   1 the lock was acquired, 0 another client has it
--   ttl     the time to live of a key that was found, in milliseconds: -1 if it never expires, -2 if
--           the user may not run PTTL
--   place   the client's place in the queue: 1 if it is notified of the next release. -1 if the client
--           has just joined, or has acquired the lock. 0 if the server keeps no queue. -2 if the server
--           has also refused to set the key, as a full server does.
--   owner   the value that the script has found in the key: the client's own if the lock was handed
--           to the client, and empty if the lock was free
--   next    the first member of the queue, or empty
--   heard   0 if ARGV[6] contains 'listens', but this server has no such subscription, or the test
--           has failed. The client then has the place of a client that polls. 2 if it has booked the lock.
--   arrival this server's time in milliseconds; only with the word 'book', and if the client is in the queue
-- If the key is not a string, the reply is the server's own error. Commands on the queue that are
-- denied to the user are left out.

local value = ARGV[1]
-- Without atomic scripts, a lock could stay reserved for a client that has left, so such a server gets no queue.
local queue = atomic and string.find(ARGV[6], 'queue') and KEYS[2]
local listens, again = string.find(ARGV[6], 'listens'), string.find(ARGV[6], 'again')
local number, bookedFor, bookBy = string.match(ARGV[6], 'book (%d+) (%d+) (%-?%d+)')
local owner = redis.call('GET', KEYS[1])
if owner ~= value and string.find(ARGV[6], 'own') then
	return replica(owner) or { 0, 0, -1, owner or '', '', 1 }
end

-- at returns the member at an index of the queue, from 0, or nil.
local function at(index)
	return redis.pcall('ZRANGE', queue, index, index)[1]
end

-- On several servers, the other servers have probably reserved the lock for the first client. A newcomer would split the vote.
if queue and not owner and string.find(ARGV[6], 'defer') then
	local first = at(0)
	local inbox, waiter = string.match(first or '', '^(%S+) (.*)$')
	local receivers = waiter and waiter ~= value and redis.pcall('PUBLISH', inbox, waiter)
	if type(receivers) == 'number' and redis.pcall('ZREM', queue, first) == 1 and receivers > 0 then
		redis.call('SET', KEYS[1], waiter, 'PX', 300)
		owner = waiter
	end
end

-- The client also tries to set the key if another client has it. A replica refuses this command, so its clients notice
-- that it is not the master.
local set = redis.pcall('SET', KEYS[1], value, owner == value and 'XX' or 'NX', 'PX', ARGV[2])
if set and set.err and (not owner or readonly(set)) then
	return readonly(set) or set
end
if set and not set.err then
	if queue and again and not owner then
		redis.pcall('ZREM', queue, ARGV[3] .. ' ' .. value, ' ' .. value)
	end
	if number and again then
		cancelBooking(KEYS[3], ARGV[3] .. ' ' .. value)
	end
	return { 1, 0, queue and -1 or 0, owner or '', queue and string.find(ARGV[6], 'next') and at(0) or '', 1 }
end

local heard = 1
if listens and string.find(ARGV[6], 'test') then
	local receivers = redis.pcall('PUBLISH', ARGV[3], '')
	heard = type(receivers) == 'number' and receivers > 0 and 1 or 0
elseif listens and unsubscribed(ARGV[3]) then
	heard = 0
end
listens = listens and heard == 1
local ttl = redis.pcall('PTTL', KEYS[1])
ttl = type(ttl) == 'number' and ttl or -2
local now = redis.pcall('TIME')
local me = (listens and ARGV[3] or '') .. ' ' .. value
local joined = queue and now[1] and redis.pcall('ZADD', queue, 'NX', now[1] * 1000000 + now[2] - ARGV[4], me)
if type(joined) ~= 'number' then
	return { 0, ttl, set and -2 or 0, owner or '', '', heard } -- set is an error, or false
end
redis.pcall('PEXPIRE', queue, ARGV[5])
if again and joined == 1 and ARGV[3] ~= '' then -- it may have subscribed or unsubscribed since
	redis.pcall('ZREM', queue, (listens and '' or ARGV[3]) .. ' ' .. value)
end
local arrival = number and now[1] * 1000 + math.floor(now[2] / 1000)
local prompt = arrival and arrival <= tonumber(bookBy)
local books = prompt and bookedFor ~= '0' and listens
if books and at(0) == me and book(KEYS[3], number, ARGV[2], owner, me, bookedFor) then
	heard = 2
end
if not again then
	return { 0, ttl, -1, owner, '', heard, arrival }
end

-- The script removes clients before it whose subscription has ended. A client that polls finds a free lock by itself,
-- so a client that listens may overtake it.
local before = 0
while true do
	local other = at(before)
	if not other or other == me then
		local within = other and not listens and string.match(ARGV[6], 'within (%d+)')
		if within then
			local score = tonumber(redis.call('ZRANGE', queue, 0, 0, 'WITHSCORES')[2])
			redis.pcall('ZADD', queue, 'XX', withDeadline(score, now, tonumber(within), true), me)
		end
		return { 0, ttl, 1, owner, '', heard, arrival }
	end
	local inbox = string.match(other, '^(%S*) ')
	if inbox == '' and listens then
		before = before + 1
	elseif inbox == '' or not unsubscribed(inbox) or redis.pcall('ZREM', queue, other) ~= 1 then
		local rank = redis.pcall('ZRANK', queue, me)
		return { 0, ttl, type(rank) == 'number' and rank + 1 or 1, owner, '', heard, arrival }
	end
end
