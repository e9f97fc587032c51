package search

import "testing"

// regressions contains shrunk scenarios of faults that the drop-in must not have. The knobs are set so that the fault would
// exceed the measure's margin by far.
var regressions = []struct {
	fault    string
	measure  *measure
	scenario string
}{
	{"Extend gives up at Until on a busy server", failedExtends, "expiry=2s drift=0.1 busy=400ms keepalive=joined every=0.55 hold=1h"},
	{"Extend loses its place in the queue for connections", failedExtends, "rtt=200ms pool=4 keepalive=joined every=0.1 hold=1h pause=5s workers=54 requests=30"},
	{"Extend is refused after Until", failedExtends, "drift=0.3 keepalive=inline every=0.8 hold=1h"},
	{"Unlock gives up at Until", failedUnlocks, "expiry=1s drift=0.3 rtt=80ms hold=0.5x"},
	{"Valid gives up at Until", failedValids, "expiry=1s drift=0.3 rtt=80ms valid=yes hold=0.5x"},
	{"Extend fails beside Unlock", failedExtends, "expiry=2s rtt=80ms keepalive=unjoined hold=0.6x workers=3 requests=400"},
	{"tries after a stall are too short", failedFreeLocks, "expiry=1s rtt=80ms stall=3.5s pause=1s workers=8"},
	{"tries without a request end too soon", failedLocks, "delay=10ms far=80ms servers=3 hold=300ms names=one workers=3"},
	{"a stall uses up the tries of waiting calls", failedLocks, "stall=3.5s hold=300ms names=one workers=3 processes=4"},
	{"polls of a distant server end too soon", failedLocks, "rtt=200ms delay=10ms nochannels=yes hold=1s names=one workers=8"},
	{"polls pause after a stall", finished, "expiry=30s delay=100ms stall=2s nochannels=yes names=one workers=8"},
	{"calls with own values pause after a stall", finished, "expiry=30s delay=100ms stall=2s values=worker names=one workers=8"},
	{"a stall leaves the keys of generated values", locksLeft, "expiry=30s values=request stall=2s ctx=deadline workers=8"},
	{"WithFailFast leaves the keys of generated values", locksLeft, "values=request failfast=yes far=80ms servers=3"},
	{"tries end behind a dead connection", failedLocks, "expiry=2s tries=3 values=worker restart=failover processes=4"},
	{"calls with own values pause before free locks", freeLockTime, "values=request"},
	{"polls ignore the user's delay", commands, "delay=500ms nochannels=yes hold=300ms names=one processes=2"},
	{"a peak loses held locks", lostLocks, "rtt=80ms pool=2 burst=120 holders=10 requests=10"},
	{"a peak loses many held locks", lostLocks, "api=Do rtt=80ms pool=2 burst=120 holders=50 requests=10"},
	{"the program's commands lose held locks", lostLocks, "api=Do rtt=80ms pool=2 flood=20 holders=30 requests=10"},
	{"the program's commands on redigo lose held locks", lostLocks, "api=Do client=redigo rtt=80ms pool=2 flood=20 holders=30 requests=10"},
	{"renewals in a peak fail GETs", failedGets, "api=Do rtt=80ms pool=2 holders=100 gets=yes requests=10"},
	{"a peak of single tries fails GETs", failedGets, "api=Do rtt=80ms pool=2 burst=120 gets=yes trylock=yes requests=10"},
	{"a peak on redigo fails GETs", failedGets, "client=redigo rtt=80ms pool=2 burst=120 gets=yes requests=10"},
	{"a stall fills the server", connections, "stall=2s"},
	{"the default timeout factor fails calls", failedFreeLocks, "timeout=0.05 busy=400ms trylock=yes"},
	{"callers hang up", finished, "ctx=cancellation stops=yes load=2 hold=50ms names=one processes=2 requests=300"},
	{"Unlock waits for a dead server despite WithFailFast", unlockTime, "failfast=yes rtt=20ms down=dies servers=3"},
}

func TestRegressions(t *testing.T) {
	for _, r := range regressions {
		t.Run(r.fault, func(t *testing.T) {
			s := mustParse(t, r.scenario)
			j := newJudge(t, 1, newStandard("redsync"))
			for _, a := range j.allowancesFor(s, r.measure.name) {
				t.Errorf("the excuse for %q covers this fault", a.statement)
			}
			sum := j.sum(s, 0, confirmingPairs)
			t.Logf("%s: redsync %.2f, drop-in %.2f", r.measure.name, r.measure.of(&sum.theirs), r.measure.of(&sum.ours))
			if r.measure.exceedsMargin(sum) || sum.ours.SecondHolders > 0 {
				t.Errorf("the drop-in is worse: make search JUDGES=redsync SCENARIO='%v'", s)
			}
		})
	}
}

func mustParse(t *testing.T, text string) scenario {
	t.Helper()
	s, err := parse(text)
	must(t, err)
	return s
}
