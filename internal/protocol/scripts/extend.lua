-- Sets the time to live of a lock if the client still has the lock.
--
-- KEYS[1]  the lock's name
-- ARGV[1]  the value of the client that has the lock
-- ARGV[2]  the time to live to set, in milliseconds
--
-- Reply: 1 extended, 0 another client has the lock, -1 there is no key
-- A replica replies with an error instead of 0 or -1: see replica.lua.

local value = redis.call('GET', KEYS[1])
if value == ARGV[1] then
	local reply = redis.pcall('PEXPIRE', KEYS[1], ARGV[2])
	return readonly(reply) or reply
end
return replica(value) or value and 0 or -1
