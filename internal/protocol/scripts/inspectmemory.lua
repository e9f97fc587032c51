-- Reports whether look.lua would refuse an acquire because of the server's memory. Changes nothing. info.lua and eviction.lua
-- come before it.
--
-- KEYS[1]  the lock's name, which only selects the master in a Redis Cluster
--
-- Reply: the refusal of look.lua, or ''

local policy = string.find(info('replication'), 'role:master', 1, true) and dangerousPolicy()
return policy and hasEvicted() and 'EVICTION ' .. policy .. ' ' or ''
