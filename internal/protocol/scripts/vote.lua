-- Acquires a lock with a fencing token, or only if the server has kept its data for long enough, or
-- both. acquire.lua or wait.lua is the function ask here; fence.lua and guard.lua come before it.
--
-- KEYS     those of ask; then, if they are needed, the counter of the lock's fencing tokens, and
--          the key of the restart guard
-- ARGV     those of ask; then 1 to issue a fencing token, or 0; the greatest token that the client knows,
--          or 0; and how long the server must have kept its data, in milliseconds, or 0
--
-- Reply: that of ask, and the token, which counts only if the lock was acquired, and is 0 if no token was
-- requested. If the counter or the guard cannot be used, the reply is an error, and nothing is
-- acquired. If the guard refuses, the reply is the string of quarantine in guard.lua.

local tokens, lowest, guard = tonumber(ARGV[#ARGV - 2]), tonumber(ARGV[#ARGV - 1]), tonumber(ARGV[#ARGV])
local counter = KEYS[guard > 0 and #KEYS - 1 or #KEYS]

local left, problem = 0, nil
if guard > 0 then -- even if the lock is taken, because this call starts the time of the guard
	left, problem = young(KEYS[#KEYS], guard)
	if not left then
		return problem
	end
end

local first, owner = 0, redis.call('GET', KEYS[1])
if not owner or owner == ARGV[1] then
	if left > 0 then
		return replica(owner) or quarantine(left)
	end
	if tokens > 0 or lowest > 0 then
		local token, id = latest(counter)
		if not token then
			return id
		end
		token = store(counter, math.max(token, lowest), tokens, id) -- before the lock, so that each lock has a new token
		first = tokens > 0 and token or 0
	end
elseif tokens > 0 then
	redis.call('TIME') -- if TIME is denied, the client must not wait for a lock that it cannot acquire
end
local reply = ask()
reply[#reply + 1] = first
return reply
