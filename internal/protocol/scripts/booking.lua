-- Functions for wait.lua and handover.lua. A booking asks the present holder's release to acquire the lock for the first
-- client in the wait queue. Its text has five parts, with spaces between them: the number of the client's request, the
-- lock's time to live in milliseconds, the lock's key, the holder's value, and the member of the queue.
--
-- The text is the only member of a sorted set with a short time to live.

-- partiesOf returns the last three parts of a booking. They include the key, because several locks share their helper keys
-- if a hook of the client changes only the first key of a script.
local function partiesOf(holder, member)
	return KEYS[1] .. ' ' .. holder .. ' ' .. member
end

-- subscribed reports whether a member is known to listen. It returns false if the user may not ask.
local function subscribed(member)
	local ok, reply = pcall(redis.pcall, 'PUBSUB', 'NUMSUB', string.match(member, '^%S*'))
	return ok and reply and (reply[2] or 0) > 0
end

-- book stores a booking for the given milliseconds, and reports whether it has.
local function book(key, number, ttl, holder, member, milliseconds)
	if not subscribed(member) or type(redis.pcall('DEL', key)) ~= 'number' then
		return false
	end
	redis.pcall('ZADD', key, 0, number .. ' ' .. ttl .. ' ' .. partiesOf(holder, member))
	if redis.pcall('PEXPIRE', key, milliseconds) ~= 1 then
		redis.pcall('DEL', key)
		return false
	end
	return true
end

-- readBooking returns the number, the time to live, and the parties. It returns nil without a booking.
local function readBooking(key)
	return string.match(redis.pcall('ZRANGE', key, 0, 0)[1] or '', '^(%d+) (%d+) (.*)$')
end

-- cancelBooking deletes the booking if it belongs to the given member.
local function cancelBooking(key, member)
	local _, _, parties = readBooking(key)
	if parties and string.sub(parties, -#member - 1) == ' ' .. member then
		redis.pcall('DEL', key)
	end
end

