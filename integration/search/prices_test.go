package search

// prices lists the losses against the last release that the changelog states. A loss needs a measurement against both
// judges, and may affect an ordinary program only if redsync has the same loss.
//
// Empty the list when you add a release to .ci/releases.
var prices = []allowance{
	{dials, "expiry=1s rtt=80ms", halfMore, earlyProbes},
	{connections, "expiry=1s rtt=80ms", halfMore, earlyProbes},
	{dials, "busy=400ms", oneMore, earlyProbes},
	{connections, "busy=400ms", oneMore, earlyProbes},
	{failedLocks, saturatedByExtend, margin{1.3, 10}, fewMoreFail},
	{failedFreeLocks, saturatedByExtend, margin{1.3, 10}, fewMoreFail},
	{failedGets, "expiry=30s pool=2 burst gets", margin{1, 9}, longExpiry},
}

const (
	saturatedByExtend = "rtt=200ms pool=4 keepalive every=0.1 workers"
	fewMoreFail       = "If extensions keep a small pool saturated, a few more new calls fail"
)

// Each slow request can cause a probe, which can open a connection.
var (
	oneMore  = margin{1, 1.5}
	halfMore = margin{1.6, 1}
)
