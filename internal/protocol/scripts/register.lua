-- Names a server that has no name, and registers the configuration of a client.
--
-- KEYS[1]  the server's name, a space, and the time since which the server has had that name, in
--          milliseconds on its clock. The time is 0 if a client knew the name before the server did.
-- KEYS[2]  the configurations: a sorted set by the time at which each one expires, in milliseconds on
--          the server's clock
-- ARGV[1]  a name for the server if it has none; empty to leave it without
-- ARGV[2]  '1' if the client knows the server by that name
-- ARGV[3]  the configuration to register; empty to register none
-- ARGV[4]  the time to live of the registration, in milliseconds
-- ARGV[5]  how long the server keeps its name, in milliseconds
--
-- Reply: {age, name, configuration, configuration, ...}
--   age   how long the server has had its name, in milliseconds; -1 if it has none
--   name  empty if the server has none
-- The reply contains at most 64 of the registered configurations.

local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local named = redis.call('GET', KEYS[1])
if ARGV[1] ~= '' then
	if not named then
		named = ARGV[1] .. ' ' .. (ARGV[2] == '1' and '0' or string.format('%.0f', now))
		redis.call('SET', KEYS[1], named)
	end
	redis.call('PEXPIRE', KEYS[1], ARGV[5])
end
if ARGV[3] ~= '' then
	redis.call('ZREMRANGEBYSCORE', KEYS[2], '-inf', now)
	redis.call('ZADD', KEYS[2], now + ARGV[4], ARGV[3])
	if redis.call('PTTL', KEYS[2]) < tonumber(ARGV[4]) then -- other registrations may expire later
		redis.call('PEXPIRE', KEYS[2], ARGV[4])
	end
end
local name, since = string.match(named or '', '^(%S+) (%d+)$')
local reply = { name and math.max(0, now - since) or -1, name or '' }
for _, configuration in ipairs(redis.call('ZRANGEBYSCORE', KEYS[2], '(' .. now, '+inf', 'LIMIT', 0, 64)) do
	reply[#reply + 1] = configuration
end
return reply
