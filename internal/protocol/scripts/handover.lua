-- Releases a lock: hands it to a client in the wait queue, or deletes the key. Also removes a client that
-- stops waiting from the queue.
--
-- KEYS[1]  the lock's name
-- KEYS[2]  its wait queue, as wait.lua describes it
-- KEYS[3]  its booking, if ARGV[2] says so: see booking.lua
-- ARGV[1]  the value of the client that has the lock, or waits for it
-- ARGV[2]  'hand' to release the lock, 'leave' to leave the queue, 'hand leave' to do both. With the
--          further word 'call', all clients that listen must join the queue again. With the further
--          word 'book', the script uses the booking. Of the numbers after it, only that of this request counts.
-- ARGV[3]  the inbox of a client that leaves, even if it does not listen there now
-- ARGV[4]  the member of the queue that receives the lock if it still listens; empty for the first one
--
-- Reply: 1 released, 0 another client has the lock, -1 there is no key
-- A replica replies with an error instead of 0 or -1: see replica.lua.
--
-- The key is reserved only for a client that is about to ask for it: for a client that has received the
-- notification, or for one that has announced its next poll. If the first client in the queue leaves,
-- the script notifies the next one.
--
-- A client that has booked the lock from this holder receives the key with its whole time to live, and need
-- not ask again. With the word 'book', the script also notifies the client that is first afterwards, so that
-- this client books the lock during the new turn.
--
-- uncontended.lua comes before this file, and sets queue and owner. It also sets front if it has read the queue.

local function polls(member)
	return string.sub(member, 1, 1) == ' '
end

local function valueOf(member)
	return string.match(member, '^%S* (.*)$')
end

-- notify sends a message to a member that listens. It returns the number of receivers, or nil if the user may not publish.
local function notify(member)
	local heard = redis.pcall('PUBLISH', string.match(member, '^(%S*) (.*)$'))
	return type(heard) == 'number' and heard or nil
end

local number = string.match(ARGV[2], 'book (%d+)')

if string.find(ARGV[2], 'leave') then
	if number then
		cancelBooking(KEYS[3], ARGV[3] .. ' ' .. ARGV[1])
	end
	local was = redis.pcall('ZRANGE', queue, 0, 0)[1]
	if redis.pcall('ZREM', queue, ARGV[3] .. ' ' .. ARGV[1], ' ' .. ARGV[1]) == 0 and was then
		for _, member in ipairs(redis.pcall('ZRANGE', queue, 0, 15)) do -- another process may have waited with the value
			if valueOf(member) == ARGV[1] then
				redis.pcall('ZREM', queue, member)
			end
		end
	end
	local is = redis.pcall('ZRANGE', queue, 0, 0)[1]
	if is and is ~= was and owner ~= ARGV[1] and not polls(is) then
		notify(is)
	end
end
if owner ~= ARGV[1] then
	return replica(owner) or owner and 0 or -1
end

local function reserve(member)
	return redis.call('SET', KEYS[1], valueOf(member), 'PX', 300)
end

-- remove reports whether the member was in the queue. If the memory is full, only a script that has written can SET.
local function remove(member)
	return redis.pcall('ZREM', queue, member) == 1
end

-- toPoller handles the first member of the queue, which polls. It returns true if it has reserved the key.
local function toPoller(member, score)
	local time = redis.pcall('TIME')
	if not time[1] then
		return false
	end
	local left, announced = deadline(score, time)
	local waited = (time[1] * 1000000 + time[2] - score) / 1000
	if announced and left > 0 then
		return remove(member) and redis.call('SET', KEYS[1], valueOf(member), 'PX', left)
	elseif not left and waited < 250 then
		return false
	end
	if not left then
		redis.pcall('ZADD', queue, 'XX', withDeadline(score, time, 500, false), member)
	elseif left == 0 then
		-- The client is dead or frozen, and others may be too. Live clients regain their places with their next poll.
		for _, other in ipairs(redis.pcall('ZRANGE', queue, 0, -1)) do
			if polls(other) then
				remove(other)
			end
		end
	end
	return false
end

-- toNext reserves the key for a waiting client, or returns false.
local function toNext()
	if ARGV[4] ~= '' and not polls(ARGV[4]) and remove(ARGV[4]) and (notify(ARGV[4]) or 0) > 0 then
		return reserve(ARGV[4])
	end
	repeat
		local shorter = false
		front = front or redis.pcall('ZRANGE', queue, 0, 15, 'WITHSCORES')
		if front[1] and polls(front[1]) and toPoller(front[1], tonumber(front[2])) then
			return true
		end
		for i = 1, #front, 2 do
			if not polls(front[i]) then
				local heard = notify(front[i])
				if not heard or not remove(front[i]) then
					return false
				elseif heard > 0 then
					return reserve(front[i])
				end
				shorter = true -- its subscription has ended
			end
		end
		front = nil
	until not shorter
	return false
end

-- notifyWith sends a message with the number of a request to a member that listens.
local function notifyWith(request, member)
	local inbox, value = string.match(member, '^(%S*) (.*)$')
	redis.pcall('PUBLISH', inbox, 'booking ' .. request .. ' ' .. value)
end

-- toBooker grants the lock to the first client if it has booked the lock from this holder, or returns false. The message
-- is the last step, and is never taken back: on a Redis Cluster, it can reach a subscriber that PUBLISH does not count.
local function toBooker()
	local request, ttl, parties = readBooking(KEYS[3])
	if not request then
		return false
	end
	redis.pcall('DEL', KEYS[3])
	local first = (front or redis.pcall('ZRANGE', queue, 0, 0))[1]
	if not first or parties ~= partiesOf(owner, first) or not subscribed(first) or not remove(first) then
		return false
	end
	redis.call('SET', KEYS[1], valueOf(first), 'PX', ttl)
	notifyWith(request, first)
	return true
end

local handed = string.find(ARGV[2], 'hand') and ((number and toBooker()) or toNext())
if not handed then
	return redis.call('DEL', KEYS[1])
end
if string.find(ARGV[2], 'call') then -- a frozen client stays subscribed, but does not join again
	for _, member in ipairs(redis.pcall('ZRANGE', queue, 0, -1)) do
		if not polls(member) and notify(member) then
			remove(member)
		end
	end
elseif number then
	local first = redis.pcall('ZRANGE', queue, 0, 0)[1]
	if first and not polls(first) and subscribed(first) then
		notifyWith(number, first)
	end
end
return 1
