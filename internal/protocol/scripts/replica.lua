-- Functions that keep a replica from answering for its master. After a failover, the old master can
-- keep its connections, but lack the keys of the new master. Its "no" must not end a valid lock.

-- readonly returns an error if the given reply is a replica's refusal to write. The error begins with
-- READONLY, which makes clients reconnect. Redis 6 puts that word in the middle of its own error.
local function readonly(reply)
	if type(reply) == 'table' and reply.err and string.find(reply.err, 'READONLY ') then
		return redis.error_reply("READONLY You can't write against a read only replica.")
	end
end

-- atomic is false on old versions of miniredis, which run other commands in the middle of a script. They lack
-- redis.log, and return a status as a string.
local atomic = redis.log or type(redis.pcall('PING')) ~= 'string'

-- replica returns an error if this server is a replica. Its argument is the value of KEYS[1], or false.
-- It tries a write whose condition cannot hold in an atomic script, which needs no more permissions than the lock does.
local function replica(owner)
	return atomic and readonly(redis.pcall('SET', KEYS[1], '', owner and 'NX' or 'XX'))
end

