-- Does the same as SET NX, after look.lua. It is the usual acquire, so it needs no function, and its usual reply is no array:
-- the server would create them again in each run.
--
-- KEYS[1]  the lock's name
-- ARGV[1]  the value of the client that asks
-- ARGV[2]  the time to live to set, in milliseconds
--
-- Reply: 'ID' the lock was acquired on a server that the client has listed, {1, seen} it was acquired, and seen says more,
-- {0, seen} the key exists already. After an error, the script goes on with the variable set.

local set = redis.pcall('SET', KEYS[1], ARGV[1], 'NX', 'PX', ARGV[2])
if not set then
	return { 0, seen }
elseif not set.err then
	return #seen == 10 and seen or { 1, seen }
end

