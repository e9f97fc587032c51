-- Extends or checks the lock of a reader. readers.lua comes before this file, and describes the keys.
--
-- ARGV[2]  the time to live to set, in milliseconds; missing for a check that changes nothing
-- ARGV[3]  'lengthen' for a check that sets this time to live only if the entry would expire sooner
--
-- Reply: that of extend.lua or of check.lua. The state is -1 if the reader has no entry, but could join again.

local state = 0
if expires then
	state = 1
elseif shared or not holder or holder == reader then
	state = -1
end
local extends = ARGV[2] and not ARGV[3]
local lengthens = ARGV[3] and expires and tonumber(expires) < now + ARGV[2]
if expires and (extends or lengthens) then
	expires = after(ARGV[2])
	redis.call('ZADD', readers, expires, reader)
	mark()
end
if extends then
	return state
end
local ttl = state == 0 and redis.pcall('PTTL', KEYS[1]) or math.floor(expires or now) - now
return { state, type(ttl) == 'number' and ttl or -2 }
