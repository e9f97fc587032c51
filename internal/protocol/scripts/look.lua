-- Reads who the server is, and ends the script unless the acquire may run: the client must have cleared that server, and the
-- server must not be about to evict locks. info.lua and eviction.lua come before this file, and set.lua or looked.lua follows it.
--
-- KEYS     those of the acquire
-- ARGV     those of the acquire; then the ids that the client has cleared, or '*' for any server, or '' to read nothing, or '?'
--          to read only the memory. With '*', each server reads its memory. After the ids, 'ID=?' makes that server
--          read its memory, and 'ID=POLICY' makes it repeat its refusal without reading.
--
-- Reply: that of the acquire, which is empty if it has not run, with the variable seen as one more element:
--   ''                                        the server does not tell who it is
--   'ID'                                      the client has listed this id
--   'ID RUN PREDECESSOR MODE UPTIME MS AOF'   the client has not listed it
-- An id is the start of a replication id, which changes with each start and each promotion. MS is the part of the server's
-- clock below a second. AOF is the size of an append-only file that the server has started from, or 0. The word 'fed' follows
-- if the server reports that it has received data from a master since its start. With '' and '?', there is no such element.
--
-- A master that is about to evict locks does not run the acquire. Its reply is the string 'EVICTION POLICY ', followed by that element.

local cleared = table.remove(ARGV)
local replication = ''
if cleared ~= '' then
	replication = info('replication')
	replicationText = replication
end
local _, last = string.find(replication, 'master_replid:', 1, true)
local seen = cleared ~= '?' and last and string.sub(replication, last + 1, last + 10) or ''

if seen ~= '' and not string.find(cleared, seen, 1, true) then
	local server = info('server')
	local run, uptime = string.match(server, 'run_id:(%x+)'), string.match(server, 'uptime_in_seconds:(%-?%d+)')
	local predecessor = string.sub(string.match(replication, 'master_replid2:(%x+)') or '0', 1, 10)
	local mode = string.match(server, '_mode:(%a+)') or 'unknown'
	local ms = string.match(server, 'server_time_usec:%d-(%d%d%d)%d%d%d%s') or '0'
	-- Only loading and rewriting set the base size.
	local aof = string.match(info('persistence'), 'aof_last_rewrite_time_sec:%-1.-aof_current_size:(%d+).-aof_base_size:[1-9]')
	seen = run and uptime and table.concat({ seen, run, predecessor, mode, uptime, ms, aof or '0' }, ' ') or ''
	if seen ~= '' and string.find(info('stats'), 'total_net_repl_input_bytes:[1-9]') then
		seen = seen .. ' fed'
	end
	if seen ~= '' and cleared ~= '*' and string.find(replication, 'role:master', 1, true) then -- a replica must reply READONLY
		return { seen }
	end
end

local verdict
if cleared == '*' or cleared == '?' then
	verdict = '?'
elseif #cleared > 12 and seen ~= '' then -- the usual list has one id and no verdict, and a search would slow each acquire
	verdict = field(cleared, seen .. '=', '^%S+')
end
if verdict and string.find(replication, 'role:master', 1, true) then
	if verdict == '?' then
		verdict = evicting()
	end
	if verdict then
		return 'EVICTION ' .. verdict .. ' ' .. seen
	end
end

