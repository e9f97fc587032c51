-- The counter of fencing tokens of release 0.1.0: a function for fence.lua. That counter has the same
-- format as today's, but the key {NAME}:redlatch-fence, or NAME:redlatch-fence if NAME has a hash tag.
--
-- The key is not in KEYS. An ACL such as ~app:* denies it, and the server would then refuse the whole
-- script. The key is derived from today's key, so it has the same slot, and keeps a prefix or a suffix
-- that the client has added.

-- oldKey returns the key of the old counter, or nil if there is no other key than the given one.
local function oldKey(counter)
	if string.find(counter, ':redlatch:fence', 1, true) then -- much faster than a pattern that fails
		local before, after = string.match(counter, '^(.*):redlatch:fence([^{}]*)$')
		if before then
			return before .. ':redlatch-fence' .. after
		end
	end
	local before, name, after = string.match(counter, '^(.*):redlatch:{([^{}]+)}:fence(.*)$')
	return before and string.sub(before, 1, -#name - 1) .. '{' .. name .. '}:redlatch-fence' .. after
end

-- ifAllowed runs a command, and returns its reply or its error. It returns false if the user may not run
-- the command, and then leaves no entry in ACL LOG. Servers before Redis 7.0 cannot tell that in advance.
local function ifAllowed(...)
	local answered, allowed = pcall(redis.acl_check_cmd, ...)
	return (allowed or not answered) and redis.pcall(...)
end

-- raiseOld returns the greater of the given token and the old counter, plus the number of new tokens. It
-- stores the result in the old counter, unless that key is missing, denied or holds other data.
local function raiseOld(counter, token, new)
	local key = oldKey(counter)
	local stored = key and ifAllowed('GET', key)
	local old, id = string.match(type(stored) == 'string' and stored or '', '^(%d+) (%x*)$')
	old = tonumber(old)
	if not old or old >= 9007199254740992 then
		return token + new
	end
	token = math.max(token, old) + new
	-- The replication id stays, so that 0.1.0 still notices a restart. The time to live stays, so that the
	-- key expires a day after 0.1.0 last used it.
	ifAllowed('SET', key, string.format('%.0f ', token) .. id, 'XX', 'KEEPTTL')
	return token
end

