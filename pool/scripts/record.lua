-- Reports the holder of a lock and its wait queue. Changes nothing.
--
-- KEYS[1]  the lock's name
-- KEYS[2]  its wait queue, as wait.lua describes it, if the lock can have one
-- ARGV[1]  the maximum number of waiting clients to report
--
-- Reply: {held, owner, ttl, waiting, value, waited, listens, value, ...}
--   held     1 if there is a key, else 0
--   owner    the value that the key holds, or empty
--   ttl      the key's time to live, in milliseconds: -1 if it never expires, -2 if the user may not
--            run PTTL
--   waiting  the length of the wait queue
--   value, waited, listens  for each of the first clients in the queue: its value, how long it has
--            waited, in microseconds, and whether it is notified (1) or polls (0)

local owner = redis.call('GET', KEYS[1])
local ttl = owner and redis.pcall('PTTL', KEYS[1]) or 0
local reply = { owner and 1 or 0, owner or '', type(ttl) == 'number' and ttl or -2, 0 }
if not KEYS[2] then
	return reply
end
local now = redis.pcall('TIME')
local waiting = redis.pcall('ZCARD', KEYS[2])
local queue = redis.pcall('ZRANGE', KEYS[2], 0, ARGV[1] - 1, 'WITHSCORES')
if not now[1] or type(waiting) ~= 'number' or queue.err then
	return reply
end
reply[4] = waiting
for i = 1, #queue, 2 do
	local inbox, value = string.match(queue[i], '^(%S*) (.*)$')
	table.insert(reply, value or queue[i])
	table.insert(reply, now[1] * 1000000 + now[2] - queue[i + 1])
	table.insert(reply, inbox ~= '' and 1 or 0)
end
return reply
