package faults

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/soak"
)

const (
	// roundLength is how long each round injects faults if the environment variable SOAK_FOR is set. If it is not set,
	// briefLength applies. On a busy machine, a round lasts longer: see soak.Pace.
	roundLength = 10 * time.Second
	briefLength = 2 * time.Second

	progressInterval = 10 * time.Second
)

// TestSoak tests locks on real servers while random faults occur. Client processes contend for locks while servers are
// paused, killed, restarted and disconnected. Some connections delay, change or lose data, and some client processes
// are stopped or killed. The documentation of package soak describes the faults and the checks.
//
// The test consists of rounds. Each round has a seed, which increases by 1 from round to round. The seed also
// determines the image and the number of servers. To repeat a failed round, set the environment variable SOAK_SEED to
// the seed of this round.
//
// By default, there are three short rounds, on 1, 3 and 5 servers of one image. With -short, only the round on 3
// servers runs. If the environment variable SOAK_FOR contains a duration, the test starts new rounds until this duration
// has passed. SOAK_SEED sets the seed of the first round.
func TestSoak(t *testing.T) {
	suite.NeedServers(t)
	c := &campaign{length: briefLength}
	first := 3 * rand.Uint64N(1<<20) // a multiple of 3, so that three rounds use one image
	rounds := 3
	if testing.Short() {
		first, rounds = first+1, 1 // the round on 3 servers
	}
	if text := os.Getenv("SOAK_SEED"); text != "" {
		var err error
		if first, err = strconv.ParseUint(text, 10, 64); err != nil {
			t.Fatalf("SOAK_SEED: %v", err)
		}
	}
	var total time.Duration
	if text := os.Getenv("SOAK_FOR"); text != "" {
		var err error
		if total, err = time.ParseDuration(text); err != nil {
			t.Fatalf("SOAK_FOR: %v", err)
		}
		c.length = min(roundLength, total)
		defer c.report()()
	}
	for start, i := time.Now(), 0; i < rounds || time.Since(start) < total; i++ {
		if total > 0 {
			rounds = 1
		}
		if !c.round(t, first+uint64(i)) {
			break
		}
	}
	t.Logf("\n%v", c.figures())
}

// A campaign runs the rounds of TestSoak and adds up their results.
type campaign struct {
	length time.Duration

	mu   sync.Mutex
	name string            // the name of the current round; guarded by mu
	done soak.Stats        // results of the earlier rounds; guarded by mu
	now  func() soak.Stats // returns the results of the current round; nil between two rounds; guarded by mu
}

// round runs the round with the given seed, and reports whether it has succeeded.
func (c *campaign) round(t *testing.T, seed uint64) bool {
	n := []int{1, 3, 5}[seed%3]
	image := suite.Images[seed/3%uint64(len(suite.Images))]
	name := fmt.Sprintf("seed %d: %d of %s", seed, n, suite.ShortName(image))
	return t.Run(name, func(t *testing.T) {
		stats, err := soak.Run(t, soak.Round{
			Seed:        seed,
			Nodes:       suite.Engine.Lease(t, image).NodesAndDurable(t, n),
			Length:      c.length,
			Environment: suite.RoleVariable + "=soaker",
			Progress:    func(now func() soak.Stats) { c.begin(name, now) },
		})
		c.end(stats)
		if err != nil {
			t.Errorf("%v\nTo repeat this round, run: make soak SOAK_SEED=%d SOAK_FOR=%v", err, seed, c.length)
		}
	})
}

func (c *campaign) begin(name string, now func() soak.Stats) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.name, c.now = name, now
}

func (c *campaign) end(stats soak.Stats) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.done, c.now = c.done.Add(stats), nil
}

// figures returns the results so far.
func (c *campaign) figures() soak.Stats {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.now == nil {
		return c.done
	}
	return c.done.Add(c.now())
}

// report prints the progress of the campaign at regular intervals. The returned function ends these reports, and prints
// the final results.
func (c *campaign) report() (stop func()) {
	start := time.Now()
	done, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		ticker := time.NewTicker(progressInterval)
		defer ticker.Stop()
		for {
			select {
			case <-ticker.C:
				stats := c.figures()
				c.mu.Lock()
				name := c.name
				c.mu.Unlock()
				fmt.Printf("soak: %v: round %d (%s): %s\n", time.Since(start).Round(time.Second), stats.Rounds, name, stats.Line())
			case <-done:
				return
			}
		}
	}()
	return func() {
		close(done)
		<-ended
		fmt.Printf("soak: after %v:\n%v", time.Since(start).Round(time.Second), c.figures())
	}
}
