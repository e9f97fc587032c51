package search

const (
	pooledClients = "(v9|v9ctx|v8|redigo)"

	newLocksYield = "New calls then take longer, and more of them fail"
)

// acceptedLosses lists the worse cells that do not fail the grid, by judge. An entry needs a trade-off that no known rule
// wins on both sides. Do not list a fault that can be repaired.
//
// `make grid` prints the measured loss beside each ceiling, and rejects a ceiling that is much higher.
var acceptedLosses = map[string][]acceptedLoss{
	"redsync": {
		{"(v9|redigo)/stall5/DoNoWait/quiet", lockErrors, 2.7, "`WithNoWait` fails in a stall of more than 3 s"},
		{"rueidis/dead/.*/busy", getErrors, 12, "If the connections of rueidis die, about a third more of your own commands fail"},
		{"(v9|redigo)/.*/faroverload", finishedRequests, 34, distant},
		{"(v9|redigo)/.*/faroverload", lockErrors, 37, distant},
	},
	"0.5.0": {
		{pooledClients + "/burst/(Lock3s|TryLock|Do3s|DoNoWait)/quiet", lockErrors, 54, newLocksYield},
		{pooledClients + "/tlsburst/(Lock1s|Do1s)/quiet", lockErrors, 75, newLocksYield},
	},
}
