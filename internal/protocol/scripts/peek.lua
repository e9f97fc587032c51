-- Reports the holder of a lock. Changes nothing.
--
-- KEYS[1]  the lock's name
--
-- Reply: that of record.lua for a lock without helper keys

local owner = redis.call('GET', KEYS[1])
local ttl = owner and redis.pcall('PTTL', KEYS[1]) or 0
return { owner and 1 or 0, owner or '', type(ttl) == 'number' and ttl or -2, 0, '', 0 }
