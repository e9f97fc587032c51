-- Reads who the server is, and ends the script unless the acquire may run: the client must have cleared that server, and the
-- server must not be evicting locks. info.lua and eviction.lua come before this file, and set.lua or looked.lua follows it.
--
-- KEYS     those of the acquire
-- ARGV     those of the acquire; then the ids that the client has cleared, or '*' for any server, or '' to read nothing, or '?'
--          to read only the memory. With '*', each server reads its memory. After the ids, 'ID=?' makes that server do so.
--
-- Reply: that of the acquire, which is empty if it has not run, with the variable seen as one more element:
--   ''                                        the server does not tell who it is
--   'ID'                                      the client has listed this id
--   'ID RUN PREDECESSOR MODE UPTIME MS AOF'   the client has not listed it
-- An id is the start of a replication id, which changes with each start and each promotion. MS is the part of the server's
-- clock below a second. AOF is the size of an append-only file that the server has started from, or 0. The word 'fed' follows
-- if the server has been a replica since its start, and 'unfed' if it has not. The last word is 'full' if the server would evict
-- locks first, but has evicted no key yet. With '' and '?', the element is present only if it has that word.
--
-- A master that evicts locks does not run the acquire. Its reply is the string 'EVICTION POLICY ', followed by that element.

local cleared = table.remove(ARGV)
local replication = ''
if cleared ~= '' then
	replication = info('replication')
	replicationText = replication
	local refusal = noReplicas()
	if refusal then
		return refusal
	end
end
local noID = '0000000000'
local _, last = string.find(replication, 'master_replid:', 1, true)
local seen = cleared ~= '?' and last and string.sub(replication, last + 1, last + 10) or ''
if seen == noID then
	seen = ''
end

if seen ~= '' and not string.find(cleared, seen, 1, true) then
	local server = info('server')
	local run, uptime = string.match(server, 'run_id:(0*[1-9a-fA-F]%x*)'), string.match(server, 'uptime_in_seconds:(%-?%d+)')
	local predecessor = string.sub(string.match(replication, 'master_replid2:(%x+)') or noID, 1, 10)
	local mode = string.match(server, '_mode:(%a+)') or 'unknown'
	local ms = string.match(server, 'server_time_usec:%d-(%d%d%d)%d%d%d%s') or '0'
	-- Only loading and rewriting set the base size.
	local aof = string.match(info('persistence'), 'aof_last_rewrite_time_sec:%-1.-aof_current_size:(%d+).-aof_base_size:[1-9]')
	local words = { seen, run, predecessor, mode, uptime, ms, aof or '0' }
	local received = field(info('stats'), 'total_net_repl_input_bytes:', '^%d+')
	if received then
		words[8] = received == '0' and 'unfed' or 'fed'
	elseif predecessor ~= noID and string.find(server, 'redis_version:6.', 1, true) then -- later, a snapshot has a predecessor too
		words[8] = 'fed'
	end
	seen = run and uptime and table.concat(words, ' ') or ''
	if seen ~= '' and cleared ~= '*' and string.find(replication, 'role:master', 1, true) then -- a replica must reply READONLY
		return { seen }
	end
end

-- The usual list has one id and no question, and a search would slow each acquire.
local readsMemory = cleared == '*' or cleared == '?' or #cleared > 12 and seen ~= '' and string.find(cleared, seen .. '=', 1, true)
local policy = readsMemory and string.find(replication, 'role:master', 1, true) and dangerousPolicy()
if policy then
	if hasEvicted() then
		return 'EVICTION ' .. policy .. ' ' .. seen
	end
	seen = seen .. ' full'
end

