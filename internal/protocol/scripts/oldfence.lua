-- Reads the token counter of stored format 1: a function for fence.lua. That counter has the same
-- content as today's, but the key {NAME}:redlatch-fence, or NAME:redlatch-fence if NAME has a hash tag.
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

-- oldToken returns the token in the old counter, or 0 if that key is missing, denied or holds other data.
-- A denied key leaves no entry in ACL LOG, except on servers before Redis 7.0, which cannot tell that in advance.
local function oldToken(counter)
	local key = oldKey(counter)
	if not key then
		return 0
	end
	local answered, allowed = pcall(redis.acl_check_cmd, 'GET', key)
	if answered and not allowed then
		return 0
	end
	local stored = redis.pcall('GET', key)
	local token = type(stored) == 'string' and tonumber(string.match(stored, '^(%d+) %x*$') or 0)
	return token and token < 9007199254740992 and token or 0 -- a number is a double
end

