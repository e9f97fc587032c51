-- Runs the acquire that look.lua has admitted, which is the function ask here, and replies as that file describes.

local reply = ask()
local tells = policy or cleared ~= '' and cleared ~= '?'
if tells and type(reply) == 'table' and not reply.err then
	reply[#reply + 1] = seen
end
return reply
