// Package sim tests the distributed lock in a simulator. It plays random scenarios in virtual time, and checks that the
// lock behaves correctly.
//
// [generate] makes a random [scenario] from a seed. A [world] plays the scenario. The [client]s of a world run the real
// code of the lock. The [server]s and the network (see [link]) are simulated. The [judge] checks the rules that
// rules.go lists. A [campaign] plays many scenarios. If a scenario breaks a rule, [shrink] looks for a smaller scenario
// that breaks the same rule.
package sim

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch/integration/lab/sim/history"
)

// An outcome is the result of playing a scenario.
type outcome struct {
	violations []string
	virtual    time.Duration // how long the scenario took in virtual time
	world      *world
}

// play plays a scenario. It appends the events of the scenario to log, unless log is nil.
func play(t *testing.T, s *scenario, log *[]history.Event) (o outcome) {
	defer func() {
		if p := recover(); p != nil {
			text := fmt.Sprint(p)
			if !strings.Contains(text, "deadlock") {
				panic(fmt.Sprintf("playing seed %d, %v", s.seed, p))
			}
			o.violations = append(o.violations, ruleCleanup+": goroutines still run: "+text+"\n"+blocked())
		}
	}()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(s, log)
		o.world = w
		w.run()
		o.violations = w.judge.violations
		o.virtual = w.now()
	})
	return o
}

// blocked returns the stack traces of the goroutines that still run in a synctest bubble.
func blocked() string {
	stacks := make([]byte, 1<<20)
	var left []string
	for _, g := range strings.Split(string(stacks[:runtime.Stack(stacks, true)]), "\n\n") {
		if strings.Contains(strings.SplitN(g, "\n", 2)[0], "synctest bubble") {
			left = append(left, g)
		}
	}
	return strings.Join(left, "\n\n")
}
