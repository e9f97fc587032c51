package search

const (
	pooledClients = "(v9|v9ctx|v8|redigo)"

	longExpiry = "With a long expiry, other commands and `Unlock` then wait as long as with redsync"
	singleCopy = "Calls with short deadlines fail more often after a stall or a dead connection"
	noBooking  = "With an expiry above 30 s, about a third fewer requests finish"
)

// acceptedLosses lists the worse cells that do not fail the grid, by judge. An entry needs a trade-off that no known rule
// wins on both sides. Do not list a fault that can be repaired.
//
// `make grid` prints the measured loss beside each ceiling, and points out a ceiling that is much higher.
var acceptedLosses = map[string][]acceptedLoss{
	"redsync": {
		{"(v9|redigo)/stall5/DoNoWait/quiet", lockErrors, 2.7, "`WithNoWait` fails in a stall of more than 3 s"},
		{"rueidis/dead/.*/busy", getErrors, 12, "If the connections of rueidis die, about a third more of your own commands fail"},
		{"(v9ctx|v8)/dead/Lock1s/(generated|recurring)", lockErrors, 1.3, singleCopy},
		{"v8/stall5/Lock1s/recurring", lockErrors, 4, singleCopy},
		{"rueidis/dead/Lock1s/recurring", lockErrors, 11, singleCopy},
		{"rueidis/((dead|failover)/Lock1s/generated|failover/Lock1s/recurring)", lockErrors, 6, singleCopy},
		{"(v9|redigo)/none/.*/minuteoverload", finishedRequests, 33, noBooking},
		{"(v9|redigo)/none/.*/minuteoverload", lockErrors, 38, noBooking},
	},
	"0.7.0": {
		{"v8/.*/hundreds", clientDials, 24, "go-redis 8 dials up to twice as often"},
	},
	"0.6.0": {
		{pooledClients + "/burst/Lock/minute", getErrors, 6.5, longExpiry},
	},
}
