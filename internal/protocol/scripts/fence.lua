-- Issues the fencing tokens of a lock: two functions for vote.lua and raise.lua. oldfence.lua comes
-- before it.
--
-- The counter is a string: the greatest token that this server has issued, a space, and the
-- server's replication id at that time. The replication id changes whenever the server may have
-- lost writes: at each start, and at each promotion. It also changes when the server frees its
-- replication backlog, which loses nothing.

-- latest returns the greatest token that this server may have issued, the server's replication id,
-- and the token in the counter, which is 0 if there is no counter. If the counter cannot be used,
-- latest returns nil and an error.
--
-- No token is less than the server's clock, in microseconds. Usually the clock counts in whole
-- seconds, so that several servers issue equal tokens. A server that took no part in the latest
-- locks catches up with the next second. After a start or a promotion the microseconds count as
-- well, since the counter that was lost may have been ahead of the whole second.
local function latest(counter)
	local stored, token, of = redis.call('GET', counter), 0, ''
	if stored then
		token, of = string.match(stored, '^(%d+) (%x*)$')
		token = tonumber(token)
		if not token or token >= 9007199254740992 then -- a number is a double
			return nil, redis.error_reply('BADFENCE the key ' .. counter .. ' does not hold the fencing tokens of a lock')
		end
	end
	local id = field(replicationText or info('replication'), 'master_replid:', '^%x+') or ''
	local time = redis.call('TIME')
	local clock = time[1] * 1000000
	if id == '' or id ~= of then
		clock = clock + time[2]
	end
	return math.max(token, clock), id, token
end

-- store issues a number of new tokens above the given token and the old counter, and returns the greatest token.
-- It writes that token to the counter, which expires after a day.
local function store(counter, token, new, id)
	token = math.max(token, oldToken(counter)) + new
	redis.call('SET', counter, string.format('%.0f ', token) .. id, 'PX', '86400000')
	return token
end
