-- Does the same as SET NX, for look.lua.
--
-- KEYS[1]  the lock's name
-- ARGV[1]  the value of the client that asks
-- ARGV[2]  the time to live to set, in milliseconds
--
-- Reply: {1} the lock was acquired, {0} the key exists already

local set = redis.pcall('SET', KEYS[1], ARGV[1], 'NX', 'PX', ARGV[2])
if set and set.err then
	return readonly(set) or set
end
return { set and 1 or 0 }
