-- Functions that store a deadline in the score of a polling client: see wait.lua. The score remains the
-- start of the wait to within 20 ms, because clients report the waiting times from the scores.
--
-- A score with a deadline ends in .5. Its last four digits are twice the deadline, in hundredths of a second
-- modulo 50 s, plus 1 if the client has announced a poll. A deadline is at most a second away.

-- withDeadline returns the score with a deadline that is the given milliseconds after the time, a reply of TIME.
local function withDeadline(score, time, milliseconds, announced)
	local ticks = time[1] * 100 + math.ceil((time[2] / 1000 + math.min(milliseconds, 1000)) / 10)
	local since = score - score % 10000 - (score % 1 == 0.5 and 0 or 10000) -- never later, so that the client stays first
	return string.format('%.1f', since + ticks % 5000 * 2 + (announced and 1.5 or 0.5))
end

-- deadline returns the milliseconds until the deadline of a score, and whether the client has announced a poll.
-- The time is 0 if the deadline has passed, and nil if the score has no deadline.
local function deadline(score, time)
	if score % 1 == 0.5 then
		local left = (math.floor(score % 10000 / 2) * 10 - time[1] * 1000 - math.floor(time[2] / 1000)) % 50000
		return left <= 1010 and left or 0, score % 2 > 1
	end
end

