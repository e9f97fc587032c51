-- Makes a client a reader, unless a writer holds the lock or has waited for longer. wait.lua is the function ask
-- here, and serves a client that must wait. readers.lua and guard.lua come before it.
--
-- KEYS     the lock's name; if they are needed, the wait queue and the key of the restart guard; the readers
-- ARGV     those of ask; then how long the server must have kept its data, in milliseconds, or 0. Without the
--          word 'queue' in ARGV[6], the script reads the wait queue, but the client does not join it.
--
-- Reply: that of ask, or an error or a refusal like those of vote.lua. These fields differ:
--   owner   also the client's own value, if the client was a reader already
--   next    the value of the waiting writer that the client must not overtake, or empty

local guard = tonumber(ARGV[7])
local queue = #KEYS == (guard > 0 and 4 or 3) and KEYS[2]
local reach = 16 -- the script looks past fewer waiting readers than this, to limit its work

-- at returns the member at an index of the queue, from 0, with its inbox, its value and its score.
local function at(index)
	local found = queue and redis.pcall('ZRANGE', queue, index, index, 'WITHSCORES') or {}
	if found[1] then
		local inbox, value = string.match(found[1], '^(%S*) (.*)$')
		return found[1], inbox, value, tonumber(found[2])
	end
end

local function reads(value)
	return string.sub(value, -7) == '+reads='
end

-- removePollers removes all clients that poll, so that dead ones do not cost a turn each. Live clients regain their
-- places with their next poll.
local function removePollers()
	for _, member in ipairs(redis.call('ZRANGE', queue, 0, -1)) do
		if string.sub(member, 1, 1) == ' ' then
			redis.call('ZREM', queue, member)
		end
	end
end

-- stoppedPolling reports whether the first member has missed its deadline. A member without a deadline receives one, which
-- leaves it the time to become overdue and to announce its polls.
local function stoppedPolling(member, score)
	local left = deadline(score, time)
	if not left then
		redis.call('ZADD', queue, 'XX', withDeadline(score, time, 750, false), member)
	end
	return left == 0
end

-- writerBefore returns the value of a writer that waits before the client, or nil. It removes dead clients on its way.
local function writerBefore()
	local index, since = 0, time[1] * 1000000 + time[2] - ARGV[4]
	while index < reach do
		local member, inbox, value, score = at(index)
		if not member or value == reader or score > since then
			return nil
		elseif inbox ~= '' and unsubscribed(inbox) then
			redis.call('ZREM', queue, member)
		elseif inbox == '' and index == 0 and stoppedPolling(member, score) then
			removePollers()
		elseif reads(value) then
			index = index + 1
		else
			return value
		end
	end
end

-- take removes a member for which the lock is about to be reserved. It returns the number of notified clients.
local function take(member, inbox, value)
	if inbox == '' then
		removePollers()
		return 0
	end
	redis.call('ZREM', queue, member)
	return redis.pcall('PUBLISH', inbox, value)
end

-- reserveForReaders reserves entries for the readers before the first writer, and notifies them. Readers that poll
-- join by themselves.
local function reserveForReaders()
	local index = 0
	while index < reach do
		local member, inbox, value = at(index)
		if not member or not reads(value) then
			return
		elseif inbox == '' then
			index = index + 1
		elseif take(member, inbox, value) ~= 0 then
			redis.call('ZADD', readers, 'NX', after(300), value)
		end
	end
end

local left, problem = 0, nil
if guard > 0 then -- even if the lock is taken, because this call starts the time of the guard
	left, problem = young(KEYS[#KEYS - 1], guard)
	if not left then
		return problem
	end
end
if holder and holder ~= reader and not shared then
	return ask()
end
if left > 0 then -- even beside other readers: a promoted replica can have a marker although a writer works
	return quarantine(left)
end

local writer = not expires and holder ~= reader and writerBefore()
if writer then
	if not holder then -- the lock has become free without a hand-over
		local member, inbox, value = at(0)
		take(member, inbox, value)
		redis.call('SET', KEYS[1], value, 'PX', 300)
	end
	local reply = ask()
	reply[5] = writer
	return reply
end

if not shared then
	redis.call('DEL', readers)
end
if not expires or tonumber(expires) < now + ARGV[2] then -- a delayed request must not undo an extension
	redis.call('ZADD', readers, after(ARGV[2]), reader)
end
if queue then
	redis.pcall('ZREM', queue, ARGV[3] .. ' ' .. reader, ' ' .. reader)
	reserveForReaders()
end
mark()
return { 1, 0, string.find(ARGV[6], 'queue') and -1 or 0, expires and reader or '', '', 1 }
