-- The restart guard: a function for vote.lua that returns how long a server has kept its data.
--
-- The guard's key is a string of four parts, separated by spaces: the server's run id, its replication
-- id, the number of commands that have changed its master, and the time since which the server is
-- known to have kept its data, in milliseconds on its clock. This record is part of the data. So if
-- the server has lost its data, the record is missing, or is that of another server.
--
-- The record of stored format 1 lacks the number of commands. The script rewrites such a record, and keeps
-- its time unless the server may have lost data since.

-- calls returns how often the server has run the given commands.
local function calls(commands)
	local stats, sum = redis.call('INFO', 'commandstats'), 0
	for _, command in ipairs(commands) do
		sum = sum + (string.match(stats, 'cmdstat_' .. command .. ':calls=(%d+)') or 0)
	end
	return sum
end

-- moves returns how often the server was told to follow another master, or none.
local function moves()
	return calls({ 'replicaof', 'slaveof', 'failover' })
end

-- ids returns the server's run id, its replication id and the offset of its second replication id. It
-- returns nothing unless the server reports all three. An id of zeros does not count.
local function ids()
	local run = field(redis.call('INFO', 'server'), 'run_id:', '^0*[1-9a-fA-F]%x*')
	replicationText = redis.call('INFO', 'replication')
	local id, second = field(replicationText, 'master_replid:', '^0*[1-9a-fA-F]%x*'), field(replicationText, 'second_repl_offset:', '^%-?%d+')
	if run and id and second then
		return run, id, second
	end
end

local function unguarded()
	return redis.error_reply('UNGUARDED this server does not report its run id and its replication id')
end

-- quarantine returns the reply of a guard that refuses locks for the given time. An error reply would open the
-- circuit breaker of the client, and a driver might reduce a status reply to "OK". Drivers pass a string on
-- unchanged, and it cannot look like a grant, which is always an array.
local function quarantine(milliseconds)
	return string.format('QUARANTINE no lock is granted for another %.0f ms', milliseconds)
end

-- young returns for how many milliseconds the guard still refuses this server: 0 or less once the
-- server has kept its data for the given time. If the server does not report its ids, or lacks its
-- replicas, young returns nil and an error.
local function young(key, milliseconds)
	local run, id, second = ids()
	if not run then
		return nil, unguarded()
	end
	local refusal = noReplicas()
	if refusal then
		return nil, refusal
	end
	local stored, was, of, moved, since = redis.call('GET', key), nil, nil, nil, nil
	if stored then
		was, of, moved, since = string.match(stored, '^(%x+) (%x+) (%d+) (%d+)$')
		if not since then
			was, of, since = string.match(stored, '^(%x+) (%x+) (%d+)$')
			if calls({ 'flushall', 'flushdb', 'swapdb' }) > 0 then
				was = nil -- its time counts from the start of the server, even if the server was emptied later
			end
		end
		since = tonumber(since)
		if not since then
			return nil, redis.error_reply('BADGUARD the key ' .. key .. ' does not hold the record of the restart guard')
		end
	end

	local time = redis.call('TIME')
	local now = time[1] * 1000 + math.floor(time[2] / 1000)
	if was ~= run or of ~= id then
		-- If the record is missing, or is that of another server, the time begins now. The uptime does not
		-- count, because this server may have just replaced another one. A new replication id means that
		-- the server was promoted, or that its replication backlog was created or freed. After a promotion,
		-- the server also has a second replication id, but only until its backlog is created or freed. So
		-- the script also compares the number of commands that have changed the master.
		local before = tonumber(moved or 0)
		moved = moves()
		if was ~= run or second ~= '-1' or moved ~= before then
			since = now
		end
	end
	if was == run and of == id and moved and since <= now then
		return since + milliseconds - now -- the record is unchanged
	end
	since = math.min(since, now) -- the clock may have been set back
	local new = string.format('%s %s %s %.0f', run, id, moved or moves(), since)
	if new ~= stored then
		redis.call('SET', key, new)
	end
	return since + milliseconds - now
end
