-- Acquires a lock if it is free. Otherwise, reports the value of the holder and the time that the lock has left.
--
-- KEYS[1]  the lock's name
-- ARGV[1]  the value of the client that asks
-- ARGV[2]  the time to live to set, in milliseconds
--
-- Reply: {state, ttl, owner}
--   state   1 the lock was acquired, 0 the key exists already
--   ttl     the time to live of the existing key, in milliseconds: -1 if it never expires, -2 if the user
--           may not run PTTL
--   owner   the value of the existing key. If it equals ARGV[1], another client uses the same value, or
--           this request was sent before, and its reply was lost.
-- If the key is not a string, the reply is the server's own error.

if redis.call('SET', KEYS[1], ARGV[1], 'NX', 'PX', ARGV[2]) then
	return { 1, 0, '' }
end
local owner = redis.call('GET', KEYS[1])
local ttl = redis.pcall('PTTL', KEYS[1])
return { 0, type(ttl) == 'number' and ttl or -2, owner or '' } -- in old miniredis, the key can be gone
