-- Releases a permit, and offers it to the next client. handover.lua is the function ask here, and permit.lua is the
-- function look.
--
-- KEYS[1]  the permit's name
-- KEYS[2]  its own wait queue, in which the clients of a plain lock wait for permit 0
-- KEYS[3]  the wait queue of the permits
-- KEYS[4]  the offers
-- ARGV[1]  to ARGV[4]: as in handover.lua
-- ARGV[5]  the value with which the holder has waited
-- ARGV[6]  its number of permits
-- ARGV[7]  the number of the permit
--
-- Reply: {the reply of handover.lua, followed by the elements of the reply of permit.lua}
-- If the script cannot use the wait queue of the permits, the reply is only that of handover.lua.

local released = ask()
if type(released) ~= 'number' then -- the error of a replica
	return released
end

-- If a hook of the client changes only the first key of a script, the clients wait in another key than KEYS[3].
if string.sub(KEYS[2], 1, #KEYS[1]) ~= KEYS[1] then
	return released
end

-- An offer is only a hint, so its failure must not hide that the permit was released.
local ok, reply = pcall(look, { KEYS[3], KEYS[4], KEYS[1] }, { ARGV[5], ARGV[6], ARGV[7], ARGV[3], '0', 'leave' })
if not ok or not reply or reply.err then
	return released
end
table.insert(reply, 1, released)
return reply
