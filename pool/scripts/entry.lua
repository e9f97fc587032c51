-- A function for read.lua and scan.lua.

local ours = '/' .. string.rep('[%w+/]', 23) .. '=$'

-- entry returns the value of a string key with the given size, its time to live in milliseconds, and the
-- length of its wait queue, which may be nil. It returns nil if there is no such key. A long value that
-- names no holder is replaced by a digest, so that other data cannot bloat the reply. For readers, see holders.lua.
local function entry(key, size, queue)
	local value
	if size > 128 and not string.find((string.gsub(redis.call('GETRANGE', key, -34, -1), '/retained$', '')), ours) then
		value = redis.sha1hex(redis.call('GETRANGE', key, 0, 4095)) .. ' ' .. size
	else
		value = redis.call('GET', key)
	end
	if not value then
		return nil
	end
	local ttl, waiting = redis.pcall('PTTL', key), queue and redis.pcall('ZCARD', queue)
	return holders(value, queue), type(ttl) == 'number' and ttl or -2, type(waiting) == 'number' and waiting or 0
end

