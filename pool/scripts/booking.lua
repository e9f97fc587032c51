-- Functions for wait.lua and handover.lua. A booking asks the present holder's release to acquire the lock for the first
-- client in the wait queue. It is a string key with a short time to live. Its value has four parts, with spaces between
-- them: the number of the client's request, the lock's time to live in milliseconds, the holder's value, and the member
-- of the queue. The holder's value is unique, so a booking cannot be granted on another lock that shares the helper keys.

-- subscribed reports whether a member is known to listen. It returns false if the user may not ask.
local function subscribed(member)
	local ok, reply = pcall(redis.pcall, 'PUBSUB', 'NUMSUB', string.match(member, '^%S*'))
	return ok and reply and (reply[2] or 0) > 0
end

-- book stores a booking for the given milliseconds, and reports whether it has.
local function book(key, number, ttl, holder, member, milliseconds)
	local text = number .. ' ' .. ttl .. ' ' .. holder .. ' ' .. member
	return subscribed(member) and not redis.pcall('SET', key, text, 'PX', milliseconds).err
end

-- readBooking returns the number, the time to live, and the other two parts together. It returns nil without a booking.
local function readBooking(key)
	local text = redis.pcall('GET', key)
	return string.match(type(text) == 'string' and text or '', '^(%d+) (%d+) (.*)$')
end

-- cancelBooking deletes the booking if it belongs to the given member.
local function cancelBooking(key, member)
	local _, _, parties = readBooking(key)
	if parties and string.sub(parties, -#member) == member then
		redis.pcall('DEL', key)
	end
end

