-- Reports which of the commands that a feature needs are denied to the user. guard.lua and denied.lua come before it.
--
-- KEYS[1]  the lock's name; left out if ARGV[1] is 'guard' and the user may use no lock
-- KEYS[2]  the wait queue, the counter of fencing tokens, or the key of the restart guard, as ARGV[1] says
-- ARGV[1]  what to test: 'queue', 'fence' or 'guard'
-- ARGV[2]  for 'guard': for how many milliseconds the server must have kept its data, or 0 not to ask
--          the restart guard
--
-- Reply: the names of the denied commands. If the server refuses one for another reason, such as full
-- memory, the reply is that error. If the restart guard refuses, the reply is the string of quarantine in guard.lua.
--
-- The script changes nothing, except that it starts the time of the restart guard, if ARGV[2] is not 0.

local key = KEYS[#KEYS]

-- try runs a command that has no effect here, and returns its reply, or nil if the server refuses it.
local function try(name, ...)
	return judge(name, redis.pcall(name, ...))
end

if ARGV[1] == 'queue' then
	try('PTTL', KEYS[1])
	try('TIME')
	try('ZADD', key, 'XX', 0, '') -- no member of a wait queue is empty
	try('ZREM', key, '')
	try('ZRANK', key, '')
	local first = try('ZRANGE', key, 0, 0)
	local pop = first and #first == 0 and try or may
	pop('ZPOPMIN', key)
	try('PUBSUB', 'NUMSUB', 'redlatch-check')
else
	local value = try('GET', key) -- false if there is no key, nil if the server refuses GET
	local set = value == nil and may or try
	set('SET', key, '', value and 'NX' or 'XX')
	try('TIME')
	if ARGV[1] == 'guard' then
		try('INFO', 'server')
	end
end
if failure or #denied > 0 then
	return failure or denied
end

if ARGV[1] == 'guard' and tonumber(ARGV[2]) > 0 then
	local left, problem = young(key, tonumber(ARGV[2]))
	if not left then
		return problem
	elseif left > 0 then
		return quarantine(left)
	end
elseif ARGV[1] == 'guard' and not ids() then
	return unguarded()
end
return denied
