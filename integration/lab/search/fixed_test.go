package search

// Without arguments, `make search` plays the seeds from 1 to lastFixedSeed.
const lastFixedSeed = 100

// An openFinding is a loss against redsync that one of these seeds shows, at least in some runs. If both libraries acquire about
// equally many locks, [acquiresMore] hides even a constant loss of dials or connections in most runs.
type openFinding struct {
	loss     string
	measures []*measure
}

func openIn(loss string, measures ...*measure) openFinding { return openFinding{loss, measures} }

// openFindings would fail every change, so only the last release judges their measures in their seeds. An entry is not an
// excuse: random seeds still report the same loss.
var openFindings = map[uint64]openFinding{
	1:  openIn(renewalsSaturate, lostLocks),
	6:  openIn(probesDial, dials, connections),
	8:  openIn(probesStay, connections),
	11: openIn("more commands with an expiry of 1 s on a distant and busy server", commands),
	15: openIn(probesStay, connections),
	16: openIn(callersLeave, commands),
	19: openIn("a slower Lock of a free name if a leader is cut off in a stall", freeLockTime),
	21: openIn("more open connections if callers leave after 100 ms on a distant server", connections),
	31: openIn("more dials and open connections if callers leave after 100 ms in a stall", dials, connections),
	34: openIn(probesDial, dials),
	37: openIn("more commands of Do with rueidis and an expiry of 1 s on a distant server", commands),
	39: openIn(probesStay, connections),
	43: openIn(probesStay, dials, connections),
	64: openIn("more commands and dials of a waiting Do beside a hung server", commands, dials),
	70: openIn(probesStay, connections),
	76: openIn("Do reports a failed release if a stall outlasts the validity of a lock with an expiry of 1 s", failedUnlocks),
	78: openIn("more failed GETs with rueidis in a failover", failedGets),
	92: openIn(renewalsSaturate, lostLocks),
	93: openIn(callersLeave+", and "+probesStay, commands, dials, connections),
}

const (
	probesStay       = "the connections of probes stay open after an outage"
	probesDial       = "more dials if a leader with a short expiry is cut off"
	callersLeave     = "more commands if callers leave after 100 ms on a busy server"
	renewalsSaturate = "lost locks if renewals with an expiry of 1 s saturate two distant connections"
)

// aimedScenarios returns the scenarios that a release or a commit judges beside the fixed seeds, in all measures.
func aimedScenarios() []string {
	all := []string{
		"ctx=deadline patience=100ms hold=50ms names=one processes=4", // callers leave a saturated lock
		"api=Do restart=with-data outage=5s hold=2.5x workers=8",      // renewals outlast a long restart
		"hold=2.5x names=one processes=4",                             // locks expire while other calls wait
		"api=Do close=yes servers=3 far=80ms workers=8",               // a shutdown waits for the releases on a slower server
		"busy=400ms load=0.5 hold=300ms names=one",                    // reservations expire before a busy server answers
		"api=Do expiry=1s rtt=80ms load=0.5 processes=4 requests=600", // probes cost commands only while the pool grows

		// No fixed seed combines generated values with these faults.
		"expiry=1s values=worker stall=3.5s ctx=cancellation stops=yes hold=300ms names=per-worker workers=8",
		"expiry=2s values=worker rtt=80ms busy=400ms client=rueidis ctx=deadline names=four workers=3 processes=2",
		"expiry=2s values=request servers=3 down=dies restart=with-data drop=connections keepalive=joined hold=1h names=four processes=4",

		// No client books with this expiry, so only the shortcut within a Locker saves a round trip.
		"names=one workers=8 rtt=2ms hold=1ms pause=1ms expiry=1m lasts=1s",
	}
	for _, r := range regressions {
		all = append(all, r.scenario)
	}
	return all
}
