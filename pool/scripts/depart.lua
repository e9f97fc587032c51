-- Releases the lock of a reader. handover.lua or release.lua is the function ask here; readers.lua comes before it.
--
-- KEYS     those of ask; then the readers
-- ARGV     those of ask
--
-- Reply: that of ask

redis.call('ZREM', readers, reader)
if expires and not mark() then -- the last reader releases the lock like a writer
	redis.call('SET', KEYS[1], reader, 'PX', 300)
end
local reply = ask()
return expires and 1 or reply
