package search

// prices lists the losses against the last release that the changelog states. A loss needs a measurement against both
// judges, and may affect an ordinary program only if redsync has the same loss.
//
// Empty the list when you add a release to .ci/releases.
var prices = []allowance{
	{dials, shortTimeout, margin{1.6, 1}, earlyProbes},
	{connections, shortTimeout, margin{1.6, 1}, earlyProbes},
	{dials, "expiry=1s busy", margin{2.3, 1}, earlyProbes},
	{connections, "expiry=1s busy", margin{2.3, 1}, earlyProbes},
	{dials, "busy=400ms api=Do", margin{1.5, 2.5}, earlyProbes},
	{connections, "busy=400ms api=Do", margin{1.5, 2.5}, earlyProbes},
	{dials, "busy=400ms api=", margin{1, 1.5}, earlyProbes},
	{connections, "busy=400ms api=", margin{1, 1.5}, earlyProbes},
	{dials, "busy=400ms client=rueidis names", margin{2.3, 1}, earlyProbes}, // a detour closes its connection again
	{commands, "api=Do expiry=1s rtt=80ms load requests=", margin{factor: 1.5}, "whose handshakes add commands"},

	{failedLocks, saturatedByExtend, margin{1.3, 10}, fewMoreFail},
	{failedFreeLocks, saturatedByExtend, margin{1.3, 10}, fewMoreFail},
	{locksLeft, saturatedByExtend, margin{1.5, 2.5}, "A few more keys then outlast their calls"},

	{failedGets, longBurst + " gets", margin{1, 13}, longExpiry},
	{unlockTime, longBurst, margin{2, 0}, longExpiry},
	{failedUnlocks, longBurst + " api=Do servers=3", margin{1, 9}, longExpiry},
}

const (
	shortTimeout      = "expiry=1s rtt=20ms,80ms" // a handshake takes longer than the node timeout
	saturatedByExtend = "rtt pool=4 keepalive every hold=1h workers"
	longBurst         = "expiry=30s pool=2 burst"

	fewMoreFail = "If extensions keep a small pool saturated, a few more new calls fail"
)
