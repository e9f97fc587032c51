package search

// Without arguments, `make search` plays the seeds from 1 to lastFixedSeed.
const lastFixedSeed = 100

// openFindings lists those of these seeds in which redsync is better, at least in some runs. They would fail every change, so
// only the last release judges them. An entry is not an excuse: random seeds still report the same loss.
var openFindings = map[uint64]string{
	1:  renewalsSaturate,
	6:  probesDial,
	11: "more commands with an expiry of 1 s on a distant and busy server",
	15: probesStay,
	16: "more commands if callers leave after 100 ms on a busy server",
	19: "a slower Lock of a free name if a leader is cut off in a stall",
	21: "more open connections if callers leave after 100 ms on a distant server",
	31: "more dials and open connections if callers leave after 100 ms in a stall",
	34: probesDial,
	37: "more commands of Do with rueidis and an expiry of 1 s on a distant server",
	39: probesStay,
	43: probesStay,
	64: "more commands and dials of a waiting Do beside a hung server",
	70: probesStay,
	78: "more failed GETs with rueidis in a failover",
	92: renewalsSaturate,
}

const (
	probesStay       = "the connections of probes stay open after an outage"
	probesDial       = "more dials if a leader with a short expiry is cut off"
	renewalsSaturate = "lost locks if renewals with an expiry of 1 s saturate two distant connections"
)

// aimedScenarios returns the scenarios that a release or a commit judges beside the fixed seeds, in all measures.
func aimedScenarios() []string {
	all := []string{
		"ctx=deadline patience=100ms hold=50ms names=one processes=4", // callers leave a saturated lock
		"api=Do restart=with-data outage=5s hold=2.5x workers=8",      // renewals outlast a long restart
		"hold=2.5x names=one processes=4",                             // locks expire while other calls wait
		"api=Do close=yes servers=3 far=80ms workers=8",               // a shutdown waits for the releases on a slower server
	}
	for _, r := range regressions {
		all = append(all, r.scenario)
	}
	return all
}
