-- Reports the key of a lock. Changes nothing.
--
-- KEYS[1]  the lock's name
-- KEYS[2]  its wait queue, as wait.lua describes it, if the server lets clients use one
-- KEYS[3]  its readers, if there is a KEYS[2]
--
-- Reply: {value, ttl, waiting} as entry.lua describes them, or {} if there is no key
-- A replica replies with an error: see replica.lua.

local value, ttl, waiting = entry(KEYS, redis.call('STRLEN', KEYS[1]))
return replica(value) or { value, ttl, waiting }
