-- Extends a lock that has a fencing token. extend.lua is the function ask here, and fence.lua
-- comes before it.
--
-- KEYS[1]  the lock's name
-- KEYS[2]  the counter of its fencing tokens
-- ARGV[1]  the value of the client that holds the lock
-- ARGV[2]  the time to live to set, in milliseconds
-- ARGV[3]  the token of the lock: the server issues only greater tokens from now on
--
-- Reply: that of ask. If the counter cannot be used, the reply is an error, and the lock is not
-- extended: the client then runs extend.lua.
--
-- Extending needs no memory, so that locks survive on a server whose memory is full. The counter
-- is written only if it has to rise, and last: once a script has written something, a full server
-- lets it write the rest.

local token, id, counted = latest(KEYS[2])
if not token then
	return id
end
local reply = ask()
if reply == 1 and counted < tonumber(ARGV[3]) then
	store(KEYS[2], math.max(token, tonumber(ARGV[3])), 0, id)
end
return reply
