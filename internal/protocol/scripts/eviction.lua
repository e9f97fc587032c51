-- Functions that tell whether the server is about to evict locks, for look.lua, beat.lua and inspectmemory.lua. info.lua
-- comes before them.

-- dangerousPolicy returns the server's maxmemory-policy if more than 90 % of the memory is in use, and if that policy would evict
-- locks first. It returns nil otherwise, and also if the server does not report a figure that it needs. The second result is
-- any policy of such a full server.
local function dangerousPolicy()
	local memory = info('memory')
	local function bytes(name)
		return tonumber(field(memory, '\n' .. name .. ':', '^%d+') or '0')
	end
	local limit = bytes('maxmemory')
	if limit == 0 or bytes('used_memory') - bytes('mem_not_counted_for_evict') <= limit * 0.9 then
		return nil, nil
	end

	local policy = field(memory, '\nmaxmemory_policy:', '^%S+')
	-- A lock expires sooner than other data, and has been used less often than the entries of a cache.
	if policy == 'volatile-ttl' or policy == 'volatile-lfu' or policy == 'allkeys-lfu' then
		return policy, policy
	end
	if not string.find(policy or '', '^volatile%-') then
		return nil, policy
	end

	-- Only keys that expire are evicted, from any database. Among few of them, a lock is soon chosen.
	local keyspace, expiring = info('keyspace'), 0
	for count in string.gmatch(keyspace, ',expires=(%d+)') do
		expiring = expiring + tonumber(count)
	end
	return keyspace ~= '' and expiring < 1000 and policy or nil, policy
end

-- hasEvicted reports whether the server has evicted a key since its start, or does not tell. Data that does not grow can fill a
-- server for ever without any eviction.
local function hasEvicted()
	return field(info('stats'), '\nevicted_keys:', '^%d+') ~= '0'
end

