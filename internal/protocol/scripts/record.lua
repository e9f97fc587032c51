-- Reports the holder of a lock and its wait queue. Changes nothing. peek.lua is the function ask here.
--
-- KEYS[1]  the lock's name
-- KEYS[2]  its wait queue, as wait.lua describes it
-- KEYS[3]  its readers
-- KEYS[4]  the counter of its fencing tokens
-- KEYS[5]  the wait queue of its permits
-- ARGV[1]  the maximum number of waiting clients to report
--
-- Reply: {held, owner, ttl, waiting, token, permits, value, waited, listens, value, ...}
--   held     1 if there is a key, else 0
--   owner    the value that the key holds, or empty; for readers, see holders.lua
--   ttl      the key's time to live, in milliseconds: -1 if it never expires, -2 if the user may not
--            run PTTL
--   waiting  the length of the wait queue; if it is empty, that of the queue in permit.lua
--   token    the token in the counter of fence.lua, or empty
--   permits  if there is no key, how many of the lock's other permits are held
--   value, waited, listens  for each of the first clients in the queue: its value, how long it has
--            waited, in microseconds, and whether it is notified (1) or polls (0)
--
-- The script leaves out what it may not read. It derives the keys of the permits from KEYS[2], because they are too many
-- to send. A server that denies undeclared keys therefore reports no permits.

local reply = ask()
reply[2] = holders(reply[2], KEYS)
if reply[1] == 1 then
	local counter = redis.pcall('GET', KEYS[4])
	reply[5] = type(counter) == 'string' and string.match(counter, '^(%d+) ') or ''
else
	local stem, permits = string.sub(KEYS[2], 1, -1 - #'queue'), {}
	for i = 1, 1023 do
		permits[i] = stem .. 'permit:' .. i
	end
	local held = redis.pcall('EXISTS', (table.unpack or unpack)(permits))
	reply[6] = type(held) == 'number' and held or 0
end

local key, member = KEYS[2], '^(%S*) (.*)$'
local waiting = redis.pcall('ZCARD', key)
if waiting == 0 then
	key, member = KEYS[5], '^(%S*) %d+ (.*)$'
	waiting = redis.pcall('ZCARD', key)
end
local now = redis.pcall('TIME')
local queue = redis.pcall('ZRANGE', key, 0, ARGV[1] - 1, 'WITHSCORES')
if not now[1] or type(waiting) ~= 'number' or queue.err then
	return reply
end
reply[4] = waiting
for i = 1, #queue, 2 do
	local inbox, value = string.match(queue[i], member)
	table.insert(reply, value or queue[i])
	table.insert(reply, math.floor(now[1] * 1000000 + now[2] - queue[i + 1]))
	table.insert(reply, inbox ~= '' and 1 or 0)
end
return reply
