-- Collects the commands that the server denies: functions for inspect.lua and inspectlock.lua.

local denied, failure = {}, nil

-- judge returns the reply to the named command. If the server has refused the command, judge records that, and returns nil.
local function judge(name, reply)
	if type(reply) ~= 'table' or not reply.err then
		return reply
	end
	-- Redis 6 puts the line of the script first, and has no error code for a denied command.
	reply.err = string.gsub(reply.err, '^@user_script: ?%d+: %-?', '')
	local code = string.match(reply.err, '^(%u%u+) ')
	if not code or code == 'ERR' or code == 'NOPERM' then
		denied[#denied + 1] = name
	else
		failure = failure or reply
	end
end

-- may tests whether the user may run a command, without running it. Servers before Redis 7.0 do not report that.
local function may(name, ...)
	if redis.acl_check_cmd and not redis.acl_check_cmd(name, ...) then
		denied[#denied + 1] = name
	end
end

