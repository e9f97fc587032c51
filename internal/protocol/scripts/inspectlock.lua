-- Reports which of the commands that a plain lock needs are denied to the user. Changes nothing. denied.lua comes before
-- it. Like the scripts of a plain lock, it names its key as KEYS[1], so that a proxy judges them all alike.
--
-- KEYS[1]  the lock's name
--
-- Reply: that of inspect.lua

local value = judge('GET', redis.pcall('GET', KEYS[1])) -- false if there is no key, nil if the server refuses GET
if value == nil then
	may('SET', KEYS[1], '', 'XX')
else
	judge('SET', redis.pcall('SET', KEYS[1], '', value and 'NX' or 'XX'))
end
if value == false then
	judge('PEXPIRE', redis.pcall('PEXPIRE', KEYS[1], 1))
	judge('DEL', redis.pcall('DEL', KEYS[1]))
else
	may('PEXPIRE', KEYS[1], 1)
	may('DEL', KEYS[1])
end
return failure or denied
