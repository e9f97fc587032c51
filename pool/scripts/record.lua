-- Reports the holder of a lock and its wait queue. Changes nothing.
--
-- KEYS[1]  the lock's name
-- KEYS[2]  its wait queue, as wait.lua describes it, if the lock can have one. The script derives the
--          other helper keys from it, and leaves out what it may not read.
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

local owner = redis.call('GET', KEYS[1])
local ttl = owner and redis.pcall('PTTL', KEYS[1]) or 0
local reply = { owner and 1 or 0, holders(owner or '', KEYS[2]), type(ttl) == 'number' and ttl or -2, 0, '', 0 }
if not KEYS[2] then
	return reply
end

local stem = string.sub(KEYS[2], 1, -1 - #'queue')
if owner then
	local counter = redis.pcall('GET', stem .. 'fence')
	reply[5] = type(counter) == 'string' and string.match(counter, '^(%d+) ') or ''
else
	local permits = {}
	for i = 1, 1023 do
		permits[i] = stem .. 'permit:' .. i
	end
	local held = redis.pcall('EXISTS', unpack(permits))
	reply[6] = type(held) == 'number' and held or 0
end

local key, member = KEYS[2], '^(%S*) (.*)$'
local waiting = redis.pcall('ZCARD', key)
if waiting == 0 then
	key, member = stem .. 'permits', '^(%S*) %d+ (.*)$'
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
	table.insert(reply, now[1] * 1000000 + now[2] - queue[i + 1])
	table.insert(reply, inbox ~= '' and 1 or 0)
end
return reply
