-- A function for entry.lua and record.lua.

-- holders returns the value of a lock's key. In place of the marker of readers.lua, it returns a list with the value of
-- each reader, if the user may read them. KEYS is like that of read.lua.
local function holders(value, KEYS)
	local time = value == 'redlatch:readers' and KEYS[3] and redis.pcall('TIME')
	if not time or not time[1] then
		return value
	end
	local now = string.format('%.0f', time[1] * 1000 + math.floor(time[2] / 1000))
	local readers = redis.pcall('ZRANGEBYSCORE', KEYS[3], now, '+inf')
	return readers.err and value or readers
end

