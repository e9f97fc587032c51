package sim

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/owner"
)

var (
	simFor       = flag.Duration("sim.for", 0, "how long to play random seeds")
	simRandom    = flag.Uint64("sim.random", 0, "how many random seeds to play")
	simAfter     = flag.Uint64("sim.after", 0, "the number after which the random seeds begin, to repeat or continue a run")
	simSeeds     = flag.Int("sim.seeds", 200, "how many fixed seeds to play, from 1 on")
	simComposite = flag.Int("sim.composite", -1, "how many fixed seeds with composite calls to play; by default a quarter of -sim.seeds")
	simReaders   = flag.Int("sim.readers", -1, "how many fixed seeds with readers to play; by default an eighth of -sim.seeds")
	simHot       = flag.Int("sim.hot", -1, "how many fixed seeds with a hot lock to play; by default a sixth of -sim.seeds")
	simRenewed   = flag.Int("sim.renewed", -1, "how many fixed seeds with renewed mutexes to play; by default a fortieth of -sim.seeds")
	simOnce      = flag.Int("sim.once", -1, "how many fixed seeds with Once to play; by default a twentieth of -sim.seeds")
	simDefence   = flag.Int("sim.defence", -1, "how many fixed seeds with a new master to play; by default a twentieth of -sim.seeds")
	simSeed      = flag.Uint64("sim.seed", 0, "play only this seed, and print its events")
	simDrop      = flag.String("sim.drop", "", "parts of -sim.seed to leave out, as printed for a failure")
	simBrief     = flag.Bool("sim.brief", false, "print only the seed of a failure")
)

func TestMain(m *testing.M) {
	owner.Process = func() string { return "process" } // the delays of a request depend on its value
	m.Run()
}

// The scenarios of the fixed seeds must not break any rule. With the flag -sim.random or -sim.for, the test also plays
// scenarios with random seeds.
func TestSim(t *testing.T) {
	if *simSeed != 0 {
		drop, err := parseParts(*simDrop)
		if err != nil {
			t.Fatalf("-sim.drop: %v", err)
		}
		s := generate(*simSeed).without(drop)
		explain(t, os.Stdout, s)
		if _, violation := firstViolation(t, s); violation != "" {
			t.Errorf("seed %d: %s", *simSeed, violation)
		}
		return
	}
	if *simComposite < 0 {
		*simComposite = *simSeeds / 4
	}
	if *simReaders < 0 {
		*simReaders = *simSeeds / 8
	}
	if *simHot < 0 {
		*simHot = *simSeeds / 6
	}
	if *simRenewed < 0 {
		*simRenewed = *simSeeds / 40
	}
	if *simOnce < 0 {
		*simOnce = *simSeeds / 20
	}
	if *simDefence < 0 {
		*simDefence = *simSeeds / 20
	}
	playFixedSeeds(t, "fixed seeds", 0, *simSeeds)
	playFixedSeeds(t, "fixed seeds with composite calls", firstCompositeSeed, *simComposite)
	playFixedSeeds(t, "fixed seeds with readers", firstReaderSeed, *simReaders)
	playFixedSeeds(t, "fixed seeds with a hot lock", firstHotSeed, *simHot)
	playFixedSeeds(t, "fixed seeds with renewed mutexes", firstRenewedSeed, *simRenewed)
	playFixedSeeds(t, "fixed seeds with Once", firstOnceSeed, *simOnce)
	playFixedSeeds(t, "fixed seeds with a new master", firstDefenceSeed, *simDefence)
	if *simRandom > 0 || *simFor > 0 {
		playRandomSeeds(t)
	}
}

// playRandomSeeds plays random seeds until it reaches -sim.random or -sim.for, unless the test has already failed. It
// lists every seed that breaks a rule.
func playRandomSeeds(t *testing.T) {
	if t.Failed() {
		return
	}
	// Random seeds are greater than all fixed seeds, but still short enough to copy.
	after := cmp.Or(*simAfter, 1<<32+rand.Uint64N(1<<40))
	fmt.Printf("playing random seeds with -sim.after %d\n", after)
	start := time.Now()
	var played atomic.Uint64
	playSeeds(t, "random seeds", &campaign{keepGoing: true, seeds: func() (uint64, bool) {
		i := played.Add(1)
		enough := *simRandom > 0 && i > *simRandom
		late := *simFor > 0 && time.Since(start) >= *simFor
		return mixedSeed(after + i), !enough && !late
	}})
}

// mixedSeed returns the seed for the number n. An eighth of the seeds have readers, an eighth have a hot lock, and a
// quarter have composite calls. A sixteenth each have renewed mutexes, Once or a new master. With -sim.seeds=0, the flag of a
// kind selects that kind instead of the plain seeds.
func mixedSeed(n uint64) uint64 {
	switch {
	case n%8 == 1, *simSeeds == 0 && *simReaders > 0:
		return firstReaderSeed + n
	case n%8 == 3, *simSeeds == 0 && *simHot > 0:
		return firstHotSeed + n
	case n%4 == 0, *simSeeds == 0 && *simComposite > 0:
		return firstCompositeSeed + n
	case n%16 == 2, *simSeeds == 0 && *simRenewed > 0:
		return firstRenewedSeed + n
	case n%16 == 6, *simSeeds == 0 && *simOnce > 0:
		return firstOnceSeed + n
	case n%16 == 10, *simSeeds == 0 && *simDefence > 0:
		return firstDefenceSeed + n
	}
	return n
}

// playFixedSeeds plays the n seeds after the given one, unless the test has already failed.
func playFixedSeeds(t *testing.T, title string, after uint64, n int) {
	if t.Failed() || n == 0 {
		return
	}
	var played atomic.Uint64
	playSeeds(t, title, &campaign{seeds: func() (uint64, bool) {
		i := played.Add(1)
		return after + i, i <= uint64(n)
	}})
}

// Each of these seeds once found a bug, which is fixed now. If the generator of scenarios changes, the seeds produce
// different scenarios and no longer test for these bugs.
func TestSeedsThatFoundBugs(t *testing.T) {
	for seed, bug := range map[uint64]string{
		966:          "an acquire on a node that hung for a long time was not released",
		674:          "a release that overtook its acquire was repeated too late",
		1045:         "an acquire that was sent twice failed because of the client's own key, if a clock was fast",
		592313721489: "a value was reused on a node without wait queues, so two clients held the lock",
		999975151894: "an acquire that was sent several times arrived again after its release was confirmed",
	} {
		for i, changes := range []func(uint64) bool{hasSlowness, hasSmallPools, hasRecurringValues, hasOneValue, hasOverload, hasLostLock} {
			if changes(seed) {
				t.Errorf("addition %d changes the scenario of seed %d: choose another salt", i, seed)
			}
		}
		s := generate(seed)
		if _, violation := firstViolation(t, s); violation != "" {
			t.Errorf("seed %d (it once found this bug: %s): %s", seed, bug, violation)
		}
		for i := range s.clients { // the bugs need requests that end after the node timeout
			s.clients[i].timeout = float64(s.nodeTimeout(i)) / float64(s.clients[i].expiry)
		}
		if _, violation := firstViolation(t, s); violation != "" {
			t.Errorf("seed %d with hard limits (it once found this bug: %s): %s", seed, bug, violation)
		}
	}
}

// playSeeds runs the campaign, lists its failures, and explains the first one.
func playSeeds(t *testing.T, title string, c *campaign) {
	c.out = os.Stdout
	if testing.Verbose() {
		c.reportEvery = 10 * time.Second
	}
	c.run(t)
	if testing.Verbose() {
		fmt.Printf("%s\n%v\n", title, &c.totals)
	}
	for _, f := range c.failures {
		t.Errorf("seed %d: %s", f.seed, f.rule)
	}
	if len(c.failures) > 0 && !*simBrief {
		report(t, os.Stdout, c.failures[0].seed)
	}
}
