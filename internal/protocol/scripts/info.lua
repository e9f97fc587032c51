-- Functions that read the command INFO, for look.lua, beat.lua, fence.lua and guard.lua.

-- replicationText is the reply to INFO replication, once the script has asked for it.
local replicationText

-- info returns a section of INFO, or ''. A denied command would be logged, and can raise an alarm.
local function info(section)
	if redis.acl_check_cmd and select(2, pcall(redis.acl_check_cmd, 'INFO', section)) ~= true then
		return ''
	end
	local ok, text = pcall(redis.pcall, 'INFO', section) -- old miniredis raises an error
	return ok and type(text) == 'string' and text or ''
end

-- field returns the part of a field's value that matches an anchored pattern, or nil. A plain search for the name is
-- several times as fast as a pattern.
local function field(text, name, pattern)
	local _, last = string.find(text, name, 1, true)
	return last and string.match(text, pattern, last + 1)
end

-- noReplicas returns an error if the server has none of the replicas that min-replicas-to-write requires. Up to 6.0.16 and 6.2.6,
-- Redis lets scripts ignore that setting. The script must have set replicationText.
local function noReplicas()
	local cutOff = not redis.acl_check_cmd and string.find(replicationText, 'min_slaves_good_slaves:0', 1, true)
	if cutOff and string.find(replicationText, 'role:master', 1, true) then
		return redis.error_reply('NOREPLICAS Not enough good replicas to write.')
	end
end

