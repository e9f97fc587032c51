-- Runs the acquire that look.lua has admitted, which is the function ask here, and replies as that file describes.

local reply = ask()
if cleared ~= '' and cleared ~= '?' and not reply.err then
	reply[#reply + 1] = seen
end
return reply
