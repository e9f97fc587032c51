-- Releases the lock of a reader. handover.lua or release.lua is the function ask here; readers.lua comes before it.
--
-- KEYS     those of ask; then the readers
-- ARGV     those of ask
--
-- Reply: that of ask

-- While a Redis Cluster moves the slot, a script may not even read a set that it has emptied. So the script looks first.
local others = redis.call('ZRANGE', readers, 1, 1)[1]
redis.call('ZREM', readers, reader)
if expires and others then
	mark()
elseif expires then -- the last reader releases the lock like a writer
	redis.call('SET', KEYS[1], reader, 'PX', 300)
end
local reply = ask()
return expires and 1 or reply
