-- Functions that read the command INFO, for fence.lua and guard.lua.

-- replicationText is the reply to INFO replication, once the script has asked for it.
local replicationText

-- field returns the part of a field's value that matches an anchored pattern, or nil. A plain search for the name is
-- several times as fast as a pattern.
local function field(text, name, pattern)
	local _, last = string.find(text, name, 1, true)
	return last and string.match(text, pattern, last + 1)
end

