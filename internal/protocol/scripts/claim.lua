-- Acquires a lock if it is free, or was handed to this client. This is wait.lua for a request without helper keys. It is
-- a script of its own, because some proxies reject a script unless its text names each key as KEYS[n].
--
-- KEYS[1]  the lock's name
-- ARGV     those of wait.lua. Of the words in ARGV[6], only 'own' has an effect.
--
-- Reply: that of wait.lua

local value, owner = ARGV[1], redis.call('GET', KEYS[1])
if owner ~= value and string.find(ARGV[6], 'own') then
	return replica(owner) or { 0, 0, -1, owner or '', '', 1 }
end

-- The client also tries to set the key if another client has it, so that a replica refuses the request.
local set = redis.pcall('SET', KEYS[1], value, owner == value and 'XX' or 'NX', 'PX', ARGV[2])
if set and set.err and (not owner or readonly(set)) then
	return readonly(set) or set
end
if set and not set.err then
	return { 1, 0, 0, owner or '', '', 1 }
end
local ttl = redis.pcall('PTTL', KEYS[1])
return { 0, type(ttl) == 'number' and ttl or -2, set and -2 or 0, owner or '', '', 1 } -- set is an error, or false
