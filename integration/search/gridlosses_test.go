package search

const (
	pooledClients = "(v9|v9ctx|v8|redigo)"

	newLocksYield = "New calls then take longer, and more of them fail"
	longExpiry    = "With a long expiry, other commands and `Unlock` then wait as long as with redsync"
	earlyProbes   = "Slow replies and outages open more connections"
	singleCopy    = "Calls with short deadlines fail more often after a stall or a dead connection"
)

// acceptedLosses lists the worse cells that do not fail the grid, by judge. An entry needs a trade-off that no known rule
// wins on both sides. Do not list a fault that can be repaired.
//
// `make grid` prints the measured loss beside each ceiling, and rejects a ceiling that is much higher.
var acceptedLosses = map[string][]acceptedLoss{
	"redsync": {
		{"(v9|redigo)/stall5/DoNoWait/quiet", lockErrors, 2.7, "`WithNoWait` fails in a stall of more than 3 s"},
		{"rueidis/dead/.*/busy", getErrors, 12, "If the connections of rueidis die, about a third more of your own commands fail"},
		{"(v9ctx|v8)/dead/Lock1s/(generated|recurring)", lockErrors, 1.3, singleCopy},
		{"v8/stall5/Lock1s/recurring", lockErrors, 4, singleCopy},
		{"rueidis/dead/Lock1s/recurring", lockErrors, 11, singleCopy},
		{"rueidis/((dead|failover)/Lock1s/generated|failover/Lock1s/recurring)", lockErrors, 6, singleCopy},
	},
	"0.6.0": {
		{pooledClients + "/burst/Lock/minute", getErrors, 6.5, longExpiry},
		{pooledClients + "/burst/Lock/minute", unlockWait, 2700, longExpiry},
		{".*/stall12/Extend[246]s/leader", leaderless, 5.2, "After a longer stall, no leader works for up to 6 s"},
		{"rueidis/(dead|failover)/Lock1s/(quiet|minute)", unlockWait, 230, "With rueidis, `Unlock` can meet the next dead connection"},
		{"v8/dead/(Lock1s|Do1s)/busy", clientDials, 10.5, earlyProbes},
	},
	"0.5.0": {
		{pooledClients + "/burst/(Lock3s|TryLock|Do3s|DoNoWait)/quiet", lockErrors, 54, newLocksYield},
		{pooledClients + "/tlsburst/(Lock1s|Do1s)/quiet", lockErrors, 75, newLocksYield},
		{pooledClients + "/burst/Lock/minute", getErrors, 3.7, longExpiry},
		{pooledClients + "/dead/Lock1s/generated", lockErrors, 1.3, singleCopy},
		{pooledClients + "/dead/Lock1s/recurring", lockErrors, 3.6, singleCopy},
		{"v8/tlsburst/Lock1s/quiet", unlockErrors, 7.5, "go-redis 8 still fails a few other commands"},
	},
}
