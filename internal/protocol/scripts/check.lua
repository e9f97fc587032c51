-- Reports whether a client has a lock, and for how long. Creates no key, and shortens none.
--
-- KEYS[1]  the lock's name
-- KEYS[2]  its wait queue, only if the client leaves that queue: see wait.lua
-- ARGV[1]  the value of the client that asks
-- ARGV[2]  the least time to live of that client's key, in milliseconds; without it, or with 0, the key stays as it is
-- ARGV[3]  the inbox of a client that leaves, even if it does not listen there now
--
-- Reply: {state, ttl}
--   state   1 the client has the lock, 0 another client has it, -1 there is no key
--   ttl     the key's time to live, in milliseconds: -1 if it never expires, -2 if the user may not
--           run PTTL
-- A replica replies with an error instead of 0 or -1: see replica.lua.

if ARGV[3] then
	redis.pcall('ZREM', KEYS[2], ARGV[3] .. ' ' .. ARGV[1], ' ' .. ARGV[1])
end
local value = redis.call('GET', KEYS[1])
if not value then
	return replica(value) or { -1, 0 }
end
local ttl = redis.pcall('PTTL', KEYS[1])
ttl = type(ttl) == 'number' and ttl or -2
if value ~= ARGV[1] then
	return replica(value) or { 0, ttl }
end
local least = tonumber(ARGV[2] or 0)
if least > 0 and ttl == -2 then
	redis.pcall('PEXPIRE', KEYS[1], ARGV[2], 'GT') -- only Redis 7 and later know this option
elseif ttl >= 0 and ttl < least then
	local reply = redis.pcall('PEXPIRE', KEYS[1], ARGV[2])
	return readonly(reply) or { 1, reply == 1 and least or ttl }
end
return { 1, ttl }
