-- Checks a fencing token. The script that follows runs only if no greater token was used before.
--
-- KEYS     the keys of the script, and then the key that stores the greatest token
-- ARGV     the arguments of the script, and then the token
--
-- Replies with the reply of the script, or with an error that begins with STALEFENCE and the greatest token. The
-- script receives only its own KEYS and ARGV. Tokens are compared as decimal strings, because a number in Lua is a
-- double, which cannot represent every token.

do
	local key, fence = table.remove(KEYS), table.remove(ARGV)
	local highest = redis.call('GET', key) or '0'
	if not string.match(highest, '^%d+$') then
		return redis.error_reply('BADFENCE the key ' .. key .. ' does not contain a fencing token')
	end
	if #fence < #highest or #fence == #highest and fence < highest then
		return redis.error_reply('STALEFENCE ' .. highest .. ' is the greatest fencing token')
	end
	if fence ~= highest then -- before the script runs, because the script may fail
		redis.call('SET', key, fence)
	end
end
