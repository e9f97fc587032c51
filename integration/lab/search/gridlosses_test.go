package search

// These are parts of the entries in integration/lab/limits.md.
const (
	restartPause      = "A client cannot know that the snapshot is complete, so it pauses"
	youngServer       = "The first calls that can wait take up to 2 s"
	needlessFailover  = "The calls that can outwait the pause still do so"
	deadAfterFailover = "the drop-in's `Unlock` can then meet a dead connection"
	singleCopy        = "Calls with short deadlines fail more often after a stall or a dead connection"
	noBooking         = "an expiry above 30 s.** Each handoff between processes then takes two round trips. " +
		"With a server 40 ms away, such a lock finishes about two thirds as many requests as with redsync"
)

// acceptedLosses lists the worse cells that do not fail the grid, by judge. An entry needs a trade-off that no known rule
// wins on both sides. Do not list a fault that can be repaired.
//
// `make grid` prints the measured loss beside each ceiling, and points out a ceiling that is much higher.
var acceptedLosses = map[string][]acceptedLoss{
	"redsync": {
		{"(v9|redigo)/stall5/DoNoWait/quiet", lockErrors, 2.7, "**A stall lasts for more than 3 s.** A call with `WithNoWait` then fails"},
		{"rueidis/dead/.*/busy", getErrors, 12, "**The connections of rueidis die.** About a third more of your own commands fail"},
		{"(v9ctx|v8)/dead/Lock1s/(generated|recurring)", lockErrors, 1.3, singleCopy},
		{"v8/stall5/Lock1s/recurring", lockErrors, 4, singleCopy},
		{"rueidis/dead/Lock1s/recurring", lockErrors, 11, singleCopy},
		{"rueidis/((dead|failover)/Lock1s/generated|failover/Lock1s/recurring)", lockErrors, 6, singleCopy},
		{"(v9|redigo)/none/.*/minuteoverload", finishedRequests, 33, noBooking},
		{"(v9|redigo)/none/.*/minuteoverload", lockErrors, 38, noBooking},

		// One request arrives in each second of the pause.
		{"/empty/(TryLock|DoNoWait)/", lockErrors, 10, restartPause},
		{"/empty/(Lock|Do)1s/", lockErrors, 8.5, restartPause},
		{"/empty/(Lock|Do)3s/", lockErrors, 6.5, restartPause},
	},
	"0.10.0": {
		// These are means over the 20 s of a run. A call with a deadline of 3 s waits only for the last 1.5 s of the short pause.
		{"/restart/(Lock|Do)/(quiet|busy)", lockWait, 400, youngServer},
		{"/restart/(Lock|Do)3s/(quiet|busy)", lockWait, 110, youngServer},

		// These calls have too little time for the long pause of their expiry, and make the short one.
		{"/failover/Do/minute", lockWait, 700, needlessFailover},

		// The client keeps its dead connections for 10 s. Lock, which has waited for most of that time, is faster by 3.7 s.
		{"rueidis/failover/Lock/(quiet|busy)", unlockWait, 360, deadAfterFailover},
	},
}
