-- Checks a lock, and reports who the server is. check.lua or stay.lua is the function ask here. info.lua and replica.lua come
-- before it.
--
-- KEYS, ARGV  those of ask
--
-- Reply: that of ask, with the id of look.lua as one more element. The id is empty if the server does not tell it.
-- A replica replies with an error even if it has the key, because its new master may lack that key.

local reply = ask()
if reply.err then
	return reply
end
local replication = info('replication')
local refusal = reply[1] == 1 and string.find(replication, 'role:slave', 1, true) and replica(true)
reply[3] = string.sub(field(replication, 'master_replid:', '^0*[1-9a-fA-F]%x*') or '', 1, 10)
return refusal or reply
