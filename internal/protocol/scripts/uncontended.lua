-- Releases a lock for which no client waits. This is the usual case of handover.lua, and has its keys and arguments.
-- It stands before all functions, because the server would create them again in each run.
--
-- A command that must have a single key omits KEYS[2]. ARGV[5] is then the text that the queue's key adds to KEYS[1].

local queue, owner, front = KEYS[2] or KEYS[1] .. ARGV[5], redis.call('GET', KEYS[1]), nil
if owner == ARGV[1] and (ARGV[2] == 'hand' or string.find(ARGV[2], '^hand book')) and ARGV[4] == '' then
	front = redis.pcall('ZRANGE', queue, '0', '15', 'WITHSCORES')
	if not front[1] then
		return redis.call('DEL', KEYS[1])
	end
end

