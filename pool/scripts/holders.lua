-- A function for entry.lua and record.lua.

-- holders returns the value of a lock's key. In place of the marker of readers.lua, it returns a list with the value of
-- each reader, if the user may read them. Their key is derived from that of the wait queue, which may be nil.
local function holders(value, queue)
	local time = value == 'redlatch:readers' and queue and redis.pcall('TIME')
	if not time or not time[1] then
		return value
	end
	local now = string.format('%.0f', time[1] * 1000 + math.floor(time[2] / 1000))
	local readers = redis.pcall('ZRANGEBYSCORE', string.sub(queue, 1, -1 - #'queue') .. 'readers', now, '+inf')
	return readers.err and value or readers
end

