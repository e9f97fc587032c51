-- Releases a lock for which no client waits. This is the usual case of handover.lua, and has its keys and arguments.
-- It stands before all functions, because the server would create them again in each run.

local queue, owner, front = KEYS[2], redis.call('GET', KEYS[1]), nil
if owner == ARGV[1] and ARGV[2] == 'hand' and ARGV[4] == '' then
	front = redis.pcall('ZRANGE', queue, '0', '15', 'WITHSCORES')
	if not front[1] then
		return redis.call('DEL', KEYS[1])
	end
end

