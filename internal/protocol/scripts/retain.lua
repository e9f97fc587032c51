-- Releases a lock, but retains its key for the given time. The key receives another value, so that the
-- last holder can neither extend nor delete it any more.
--
-- KEYS[1]  the lock's name
-- KEYS[2]  its wait queue, as wait.lua describes it, if the server lets clients use one
-- ARGV[1]  the value of the client that has the lock
-- ARGV[2]  the value to replace it by
-- ARGV[3]  the time to live to set, in milliseconds
-- ARGV[4]  the inbox of that client, if it may still be in the queue. The script removes it there.
--
-- Reply: 1 the key holds the new value, 0 another client has the lock, -1 there is no key
-- A replica replies with an error instead of 0 or -1: see replica.lua.
--
-- If the key already holds the new value, this script has run before, and does not change the time to live.
--
-- No waiting client acquires the lock. But the script notifies the first client that listens if the key
-- now expires earlier than before, or if the client that leaves the queue was the first one.

-- at returns the member at an index of the queue, from 0, or nil.
local function at(index)
	return redis.pcall('ZRANGE', KEYS[2], index, index)[1]
end

local owner, notify = redis.call('GET', KEYS[1]), false
if KEYS[2] and ARGV[4] then
	local first = at(0)
	if redis.pcall('ZREM', KEYS[2], ARGV[4] .. ' ' .. ARGV[1], ' ' .. ARGV[1]) == 0 and first then
		for _, member in ipairs(redis.pcall('ZRANGE', KEYS[2], 0, 15)) do -- another process may have waited with the value
			if string.match(member, '^%S* (.*)$') == ARGV[1] then
				redis.pcall('ZREM', KEYS[2], member)
			end
		end
	end
	notify = at(0) ~= first
end
if owner == ARGV[1] then
	local ttl = KEYS[2] and redis.pcall('PTTL', KEYS[1])
	-- If the memory is full, the server rejects a SET that is the first write of a script.
	redis.call('PEXPIRE', KEYS[1], ARGV[3])
	redis.call('SET', KEYS[1], ARGV[2], 'PX', ARGV[3])
	owner = ARGV[2]
	notify = notify or type(ttl) ~= 'number' or ttl < 0 or ttl > tonumber(ARGV[3])
end

local index = 0
local member = KEYS[2] and notify and at(index)
while member do
	local inbox, value = string.match(member, '^(%S*) (.*)$')
	if inbox ~= '' and redis.pcall('PUBLISH', inbox, value) ~= 0 then
		break
	end
	index = index + 1
	member = at(index)
end
return owner == ARGV[2] and 1 or replica(owner) or owner and 0 or -1
