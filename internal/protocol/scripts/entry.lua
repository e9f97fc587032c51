-- A function for read.lua and scan.lua.

local ours = '/' .. string.rep('[%w+/]', 23) .. '=$'

-- entry returns the value of a string key with the given size, its time to live in milliseconds, and the
-- length of its wait queue. It returns nil if there is no such key. A long value that
-- names no holder is replaced by a digest, so that other data cannot bloat the reply. For readers, see holders.lua.
--
-- KEYS is like that of read.lua. The parameter has this name, because some proxies reject a script unless its text
-- names each key as KEYS[n].
local function entry(KEYS, size)
	local value
	if size > 128 and not string.find((string.gsub(redis.call('GETRANGE', KEYS[1], -34, -1), '/retained$', '')), ours) then
		value = redis.sha1hex(redis.call('GETRANGE', KEYS[1], 0, 4095)) .. ' ' .. size
	else
		value = redis.call('GET', KEYS[1])
	end
	if not value then
		return nil
	end
	local ttl, waiting = redis.pcall('PTTL', KEYS[1]), KEYS[2] and redis.pcall('ZCARD', KEYS[2])
	return holders(value, KEYS), type(ttl) == 'number' and ttl or -2, type(waiting) == 'number' and waiting or 0
end

