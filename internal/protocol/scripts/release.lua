-- Releases a lock if the client still has it.
--
-- KEYS[1]  the lock's name
-- ARGV[1]  the value of the client that has the lock
--
-- Reply: 1 released, 0 another client has the lock, -1 there is no key
-- A replica replies with an error instead of 0 or -1: see replica.lua.

local value = redis.call('GET', KEYS[1])
if value == ARGV[1] then
	return redis.call('DEL', KEYS[1])
end
return replica(value) or value and 0 or -1
