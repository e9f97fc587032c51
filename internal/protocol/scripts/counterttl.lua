-- Shortens the day for which fence.lua keeps a token counter. vote.lua or raise.lua is the function ask here.
--
-- KEYS     those of ask
-- ARGV     those of ask; then the position of the counter in KEYS; and its time to live, in milliseconds
--
-- Reply: that of ask
--
-- Without a counter, the next token is above the server's clock. The time to live therefore begins only when
-- that clock has reached the token, which can come from a server whose clock is ahead. The counter also stays
-- as long as the lock, and as long as an earlier request has asked for. It never stays longer than a day.
-- If the user may not run PTTL or PEXPIRE, the counter stays for a day.

local ttl = tonumber(table.remove(ARGV))
local counter = KEYS[tonumber(table.remove(ARGV))]
local before = redis.pcall('PTTL', counter)
local reply = ask()
if type(before) == 'number' and (reply == 1 or redis.call('PTTL', counter) > before) then -- extended, or written
	local token, time = string.match(redis.call('GET', counter) or '0', '^%d+'), redis.call('TIME')
	local ahead = math.max(0, math.ceil((tonumber(token) - time[1] * 1000000 - time[2]) / 1000))
	redis.pcall('PEXPIRE', counter, math.min(86400000, math.max(ahead + ttl, tonumber(ARGV[2]), before)))
end
return reply
