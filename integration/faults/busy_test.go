package faults

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/redlatch/redlatch/integration/servers"
)

const (
	// A machine is busy if it has caused a lag of more than busyLag during an attempt.
	busyLag      = 300 * time.Millisecond
	busyAttempts = 4

	// A lagMeter sleeps for lagInterval between two round trips. Each sleep and round trip may take usualLag longer.
	lagInterval = 50 * time.Millisecond
	usualLag    = 20 * time.Millisecond
)

// A lagMeter adds up for how long the machine delays this process or a server.
type lagMeter struct {
	mu    sync.Mutex
	sum   time.Duration // the lag before the current sample; guarded by mu
	start time.Time     // when the current sample began; guarded by mu
}

// newLagMeter measures the lag until the test ends.
func newLagMeter(t *testing.T, s *servers.Server) *lagMeter {
	m := &lagMeter{start: time.Now()}
	var group sync.WaitGroup
	t.Cleanup(group.Wait)
	group.Go(func() { m.run(t.Context(), s) })
	return m
}

func (m *lagMeter) run(ctx context.Context, s *servers.Server) {
	for ctx.Err() == nil {
		time.Sleep(lagInterval) // a late end of this sleep is part of the measurement
		s.Do("PING")            // only the duration matters
		sum := m.lag()
		m.mu.Lock()
		m.sum, m.start = sum, time.Now()
		m.mu.Unlock()
	}
}

// lag returns the total lag so far.
func (m *lagMeter) lag() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.sum + max(0, time.Since(m.start)-lagInterval-usualLag)
}

// unlessBusy runs an attempt that depends on the default timeouts, which a test cannot lengthen. An error of the attempt
// fails the test, unless the machine was busy meanwhile. In that case, the attempt is repeated with the next number. If
// the machine stays busy, the test is skipped.
func (m *lagMeter) unlessBusy(t *testing.T, attempt func(number int) error) {
	t.Helper()
	for number := range busyAttempts {
		before := m.lag()
		err := attempt(number)
		lag := m.lag() - before
		switch {
		case err == nil:
			return
		case lag <= busyLag:
			t.Fatal(err)
		}
		t.Logf("the machine has caused a lag of %v: %v", lag, err)
	}
	t.Skip("the machine is too busy")
}
