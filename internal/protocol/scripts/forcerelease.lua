-- Breaks the lock of another client. This client notices the loss when it next extends the lock. Until
-- then, it may still work. So the script keeps the key, with another value and a longer time to live.
--
-- KEYS[1]  the lock's name
-- ARGV[1]  the value of the client that has the lock
-- ARGV[2]  the value to replace it by
-- ARGV[3]  how much longer than before the key lasts, in milliseconds
--
-- Reply: {state, ttl}
--   state   1 the client had the lock, 0 another client has it, -1 there is no key
--   ttl     the previous time to live, in milliseconds: -1 if the key never expires, -2 if the user may
--           not run PTTL. In both of these cases, the script changes nothing.
-- A replica replies with an error instead of 0 or -1: see replica.lua.

local owner = redis.call('GET', KEYS[1])
if owner ~= ARGV[1] then
	return replica(owner) or { owner and 0 or -1, 0 }
end
local ttl = redis.pcall('PTTL', KEYS[1])
ttl = type(ttl) == 'number' and ttl or -2
if ttl >= 0 then
	-- If the memory is full, the server rejects a SET that is the first write of a script.
	redis.call('PEXPIRE', KEYS[1], ttl + ARGV[3])
	redis.call('SET', KEYS[1], ARGV[2], 'PX', ttl + ARGV[3])
end
return { 1, ttl }
