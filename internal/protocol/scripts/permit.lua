-- Keeps the wait queue of a lock's permits, and offers free permits to the first clients in that queue. Each permit is
-- an ordinary lock. An offer is only a hint: this script changes no lock.
--
-- KEYS[1]  the wait queue: a sorted set by the time at which each client began to wait, in microseconds on this
--          server's clock. A member is the client's inbox, its number of permits, and its value, separated by spaces.
--          The inbox is empty if the client polls.
-- KEYS[2]  the offers: a sorted set of the members that have left the wait queue for an offer. The score is 8e12 times
--          the number of the permit, plus the time in milliseconds at which the offer lapses.
-- KEYS[3]  and further keys: the locks of consecutive permits to look at. After the last permit comes permit 0.
-- ARGV[1]  the value of the client that asks
-- ARGV[2]  its number of permits
-- ARGV[3]  the number of the permit in KEYS[3]
-- ARGV[4]  the client's inbox, even if it does not listen there now
-- ARGV[5]  how long the client has waited, in microseconds
-- ARGV[6]  any of these words: 'leave' to leave the queue instead of joining it; 'decline' to drop the client's offers,
--          which 'leave' does too; 'listens' if it listens to its inbox; 'test' to publish an empty message there;
--          'collect' to report the offers to all clients that poll
--
-- Reply: {place, free, next, heard, permit, value, permit, value, ...}
--   place   the client's place in the queue, from 1; 0 if it has an offer, or has left
--   free    how many of the given permits are free, even if they are on offer
--   next    the milliseconds until one of their keys expires or one of their offers lapses; 0 if unknown
--   heard   0 if ARGV[6] contains 'listens', but this server has no such subscription, or the test has failed
--   The pairs are offers. After 'leave', the pair is the dropped offer. Otherwise, this client's open offer is among them.
--   If the client has a place, or leaves without naming a permit, the last pair is -1 and the value of the first client in
--   the queue, if there is one.
--
-- The script reads only the front of the queue. Its loops are bounded by that front, by the given keys, and by the
-- offers, of which each permit has at most one.

local unpack = table.unpack or unpack -- Lua 5.4 has only the first, and Lua 5.1 only the second
local queue, offers = KEYS[1], KEYS[2]
local value, permits, inbox = ARGV[1], tonumber(ARGV[2]), ARGV[4]
local leaves, listens = string.find(ARGV[6], 'leave'), string.find(ARGV[6], 'listens')
local lasts, span, reach = 300, 8000000000000, 128 -- in Lua 5.4, 8e12 would be a float
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local reply = { 0, 0, 0, 1 }

local function parse(member)
	local to, limit, client = string.match(member, '^(%S*) (%d+) (.*)$')
	return to, tonumber(limit), client
end

local function report(permit, client)
	reply[#reply + 1] = permit
	reply[#reply + 1] = client
end

local function changesIn(milliseconds)
	if milliseconds >= 0 and (reply[3] == 0 or milliseconds < reply[3]) then
		reply[3] = milliseconds + 1
	end
end

if listens and string.find(ARGV[6], 'test') then
	local receivers = redis.pcall('PUBLISH', inbox, '')
	reply[4] = type(receivers) == 'number' and receivers > 0 and 1 or 0
elseif listens and unsubscribed(inbox) then
	reply[4] = 0
end
local asListener, asPoller = inbox .. ' ' .. permits .. ' ' .. value, ' ' .. permits .. ' ' .. value
local me = listens and reply[4] == 1 and asListener or asPoller
local since = not leaves and (redis.call('ZSCORE', queue, asListener) or redis.call('ZSCORE', queue, asPoller))

-- A replica refuses this write, so its clients notice that it is not the master.
local removed = redis.pcall('ZREM', queue, asListener, asPoller)
if type(removed) ~= 'number' then
	return readonly(removed) or removed
end

-- decode returns the permit of an offer's score, and the milliseconds that the offer has left, or false.
local function decode(score)
	local permit = math.floor(score / span)
	local left = math.floor(score) - permit * span - now
	return permit, left > 0 and left <= lasts and left -- the clock may have been set back
end

local served = false
local score = removed == 0 and (redis.call('ZSCORE', offers, asListener) or redis.call('ZSCORE', offers, asPoller))
if score then
	local permit, left = decode(score)
	served = left and not leaves and not string.find(ARGV[6], 'decline')
	if served or leaves then
		report(permit, value)
	end
	if not served then
		redis.call('ZREM', offers, asListener, asPoller)
	end
end

local free, lapsed = {}, {} -- the permits to offer, and the inboxes of the clients that have let an offer lapse
for i = 3, #KEYS do
	local permit, ttl = (ARGV[3] + i - 3) % permits, redis.call('PTTL', KEYS[i])
	if ttl == -2 then
		local offer = redis.call('ZRANGEBYSCORE', offers, permit * span, (permit + 1) * span - 1, 'WITHSCORES')
		local left = offer[1] and select(2, decode(offer[2])) -- the Lua of miniredis would not assign this nil to ttl
		if offer[1] and not left then
			lapsed[(parse(offer[1]))] = true
		end
		free[#free + 1] = not left and permit or nil
		reply[2] = reply[2] + 1
		changesIn(left or -1)
	end
	changesIn(ttl)
end

-- A lapsed offer means that a process is frozen or dead, and others may be too. So the script calls the roll: it removes
-- the waiting clients, and the live ones regain their places with their next request. This is the first half, which
-- removes the clients behind the front. It also drops or renews each offer, so that roll calls are 300 ms apart.
local callsRoll = next(lapsed)
if callsRoll then
	redis.call('ZREMRANGEBYRANK', queue, reach, -1)
	local all = redis.call('ZRANGE', offers, 0, -1, 'WITHSCORES')
	for i = 1, #all, 2 do
		local permit, left = decode(all[i + 1])
		if left then
			redis.call('ZADD', offers, permit * span + now + lasts, all[i])
		else
			redis.call('ZREM', offers, all[i])
		end
	end
end

if not leaves and not served then
	redis.call('ZADD', queue, since or time[1] * 1000000 + time[2] - ARGV[5], me)
	redis.call('PEXPIRE', queue, 90000)
end

-- The asking client follows the front, wherever its place is. It receives a permit that no client in the front may use.
local front = {}
for i, member in ipairs(free[1] and redis.call('ZRANGE', queue, 0, reach) or {}) do
	front[i] = { member, parse(member) }
end
front[#front + 1] = { me, parse(me) }

-- offer offers a permit to the first client in the front that may use it. It skips the other clients of a process that
-- has let an offer lapse, and removes clients whose subscription has ended.
local function offer(permit)
	local place = 1
	while front[place] do
		local member, to, limit, client = unpack(front[place])
		local listener = client ~= value and to ~= ''
		if permit >= limit or (listener and lapsed[to]) then
			place = place + 1
		else
			table.remove(front, place)
			local waited = redis.call('ZREM', queue, member) == 1
			if waited and (not listener or redis.pcall('PUBLISH', to, 'permit ' .. permit .. ' ' .. client) ~= 0) then
				redis.call('ZADD', offers, permit * span + now + lasts, member)
				redis.call('PEXPIRE', offers, 5000)
				changesIn(lasts)
				if client == value then
					report(permit, client)
				end
				return
			end
		end
	end
end

for _, permit in ipairs(free) do
	offer(permit)
end

-- The second half of the roll call comes after the offers, so that the asking client overtakes no live client in the
-- front. Clients that poll cannot be called, so they stay unless one of them has let an offer lapse.
for _, entry in ipairs(callsRoll and front or {}) do
	local member, to, _, client = unpack(entry)
	if client ~= value and (to ~= '' or lapsed['']) then
		redis.call('ZREM', queue, member)
		if to ~= '' then
			redis.pcall('PUBLISH', to, client)
		end
	end
end

local all = string.find(ARGV[6], 'collect') and redis.call('ZRANGE', offers, 0, -1, 'WITHSCORES') or {}
for i = 1, #all, 2 do
	local to, _, client = parse(all[i])
	local permit, left = decode(all[i + 1])
	if to == '' and client ~= value and left then
		report(permit, client)
	end
end
reply[1] = (not leaves and redis.call('ZRANK', queue, me) or -1) + 1
local head = (reply[1] > 0 or (leaves and #KEYS == 2)) and redis.call('ZRANGE', queue, 0, 0)[1]
if head then
	report(-1, (select(3, parse(head))))
end
return reply
