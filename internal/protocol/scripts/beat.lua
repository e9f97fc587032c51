-- Checks a lock, and reports who the server is. check.lua or stay.lua is the function ask here. info.lua, eviction.lua and
-- replica.lua come before it.
--
-- KEYS  those of ask
-- ARGV  those of ask; then '?' if the server reads its memory
--
-- Reply: that of ask, with the id of look.lua as one more element. The id is empty if the server does not tell it. The word
-- 'full' follows if the server is nearly full, and evicts the keys that are read least.
-- A replica replies with an error even if it has the key, because its new master may lack that key.

local readsMemory = #ARGV > 1 and ARGV[#ARGV] == '?' and table.remove(ARGV)
local reply = ask()
if reply.err then
	return reply
end
local replication = info('replication')
local refusal = reply[1] == 1 and string.find(replication, 'role:slave', 1, true) and replica(true)
reply[3] = string.sub(field(replication, 'master_replid:', '^0*[1-9a-fA-F]%x*') or '', 1, 10)
local fullPolicy = readsMemory and select(2, dangerousPolicy())
if fullPolicy and string.find(fullPolicy, '%-l[rf]u$') then
	reply[3] = reply[3] .. ' full'
end
return refusal or reply
