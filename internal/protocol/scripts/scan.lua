-- Reports a page of the string keys that begin with a prefix. Changes nothing.
--
-- KEYS[1]  optional: the script then only tells how the client has changed this key, for example in a hook
--
-- Reply: {key, cluster}, where cluster is 1 if the server is known to belong to a Redis Cluster
--
-- Without a key:
-- ARGV[1]  the cursor of SCAN. It comes first, so that a hook that takes it for a key causes an error.
-- ARGV[2]  the prefix that the client adds to each key
-- ARGV[3]  the prefix of the names, as text
--
-- Reply: {cursor, name, value, ttl, waiting, name, ...}: see entry.lua. The names lack ARGV[2].
-- If the wait queue is empty, waiting is the length of the queue in permit.lua.
-- Keys that the user may not read, or whose slot is moving to this server, are left out. If the server denies a key for
-- another reason, the reply is that error. A replica also replies with an error: see replica.lua.

if KEYS[1] then
	redis.call('STRLEN', KEYS[1]) -- without this permission, all keys would be left out
	local info = redis.pcall('INFO', 'cluster')
	return { KEYS[1], type(info) == 'string' and string.find(info, 'cluster_enabled:1') and 1 or 0 }
end

-- skips reports whether a key with this error is left out. The text about permissions depends on the server's version.
local function skips(err)
	return string.find(err, 'NOPERM') or string.find(err, 'ACL failure') or string.find(err, 'user executing the script')
		or string.find(err, 'non local key')
end

local prefix = ARGV[2] .. ARGV[3]
local refusal = readonly(redis.pcall('SET', prefix, '', 'NX', 'XX')) -- a master rejects the contradictory options
if refusal then
	return refusal
end
local page = redis.call('SCAN', ARGV[1], 'MATCH', string.gsub(prefix, '[%*%?%[%]\\]', '\\%0') .. '*', 'COUNT', 1000, 'TYPE', 'string')
local reply = { page[1] }
for _, key in ipairs(page[2]) do
	local size = redis.pcall('STRLEN', key)
	if type(size) == 'number' then
		local name = string.sub(key, #ARGV[2] + 1)
		local tag = string.find(name, '^[^{]*{[^}]+}') and '' or '{' .. name .. '}:'
		local stem = key .. ':redlatch:' .. tag
		local value, ttl, waiting = entry({ key, stem .. 'queue', stem .. 'readers' }, size)
		if value then
			if waiting == 0 then
				waiting = tonumber(redis.pcall('ZCARD', stem .. 'permits')) or 0
			end
			local n = #reply
			reply[n + 1], reply[n + 2], reply[n + 3], reply[n + 4] = name, value, ttl, waiting
		end
	elseif not skips(size.err) then
		return size
	end
end
return reply
