-- The state of a lock that readers share: the beginning of join.lua, stay.lua and depart.lua.
--
-- KEYS[1]      the lock's name. While readers hold the lock, the key contains the marker, which excludes writers.
-- the last key the readers: a sorted set of their values. A score is the time at which the reader expires, in
--              milliseconds on this server's clock. The set counts only together with the marker.
-- ARGV[1]      the value of the reader
--
-- A replica replies with an error: see replica.lua.

if not atomic then
	return redis.error_reply('NOTATOMIC this server runs other commands in the middle of a script')
end

local marker, readers, reader = 'redlatch:readers', KEYS[#KEYS], ARGV[1]
if string.sub(readers, 1, #KEYS[1]) ~= KEYS[1] then -- the locks of two tenants might have the same set
	return redis.error_reply('BADKEYS the key of the readers does not begin with the key of the lock')
end

local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local holder = redis.call('GET', KEYS[1])

-- If the set was evicted, its readers may still work. The marker then counts as the key of another client.
local shared = redis.call('ZRANGE', readers, 0, 0)[1] ~= nil and holder == marker

-- This write comes first, because a server with full memory accepts it, and then the other writes too.
local expired = redis.pcall('ZREMRANGEBYSCORE', readers, '-inf', string.format('(%.0f', now))
if type(expired) ~= 'number' then
	return readonly(expired) or expired
end

-- expires is the score of this reader, or false if the reader does not hold the lock.
local expires = redis.call('ZSCORE', readers, reader) -- even on a free lock, so that a missing permission shows at once
expires = shared and expires

-- after returns the score of a reader that expires after the given milliseconds.
local function after(milliseconds)
	return string.format('%.0f', now + milliseconds)
end

-- mark makes the marker and the set last as long as the last reader. The set must not be empty.
local function mark()
	local last = redis.call('ZRANGE', readers, -1, -1, 'WITHSCORES')[2]
	local ttl = string.format('%.0f', math.max(tonumber(last) - now, 1))
	redis.call('SET', KEYS[1], marker, 'PX', ttl)
	redis.call('PEXPIRE', readers, ttl)
end

