-- A function for wait.lua and permit.lua.

-- unsubscribed reports whether an inbox is known to have no subscriber. It returns false if the user may not ask.
local function unsubscribed(inbox)
	local ok, reply = pcall(redis.pcall, 'PUBSUB', 'NUMSUB', inbox) -- miniredis before 2.23.1 raises an error
	return ok and reply and reply[2] == 0
end

