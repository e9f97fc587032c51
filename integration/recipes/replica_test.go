package recipes

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool/memory"
	"github.com/redlatch/redlatch/pool/pooltest"
)

const (
	expiry     = 8 * time.Second // the default
	startDelay = 16 * time.Second
)

// A service consists of replicas that share a server. It records the runs of their job.
type service struct {
	*testing.T
	server *memory.Node
	delay  time.Duration // the start delay of all replicas, or 0
	start  time.Time     // midnight

	mu      sync.Mutex
	runs    []run // guarded by mu
	running int   // guarded by mu
}

// A run is one call of the job.
type run struct {
	by       *replica
	start    time.Duration // since the start of the service
	finished bool
}

// A replica is a process with its own connection to the server.
type replica struct {
	locker  *redlatch.Locker
	network *pooltest.Faulty
	ctx     context.Context
	stop    context.CancelFunc // like SIGTERM
}

// withAndWithoutDelay runs a test twice in virtual time: as the guide shows a recipe, and with WithStartDelay.
func withAndWithoutDelay(t *testing.T, test func(*service)) {
	for _, delay := range []time.Duration{0, startDelay} {
		t.Run("delay "+delay.String(), func(t *testing.T) { inService(t, delay, test) })
	}
}

func inService(t *testing.T, delay time.Duration, test func(*service)) {
	synctest.Test(t, func(t *testing.T) {
		test(&service{T: t, server: memory.New(), delay: delay, start: time.Now()})
	})
}

// add starts a replica that runs main, and returns after a second. The end of the test stops the replica.
func (s *service) add(main func(*replica)) *replica {
	r := &replica{network: pooltest.Wrap(s.server)}
	r.locker = redlatch.New(r.network).With(redlatch.WithStartDelay(s.delay))
	r.ctx, r.stop = context.WithCancel(s.Context())
	var group sync.WaitGroup
	group.Go(func() { main(r) })
	s.Cleanup(func() {
		r.reconnect()
		group.Wait()
		r.locker.Close(context.Background())
	})
	time.Sleep(time.Second)
	return r
}

// sleepUntil returns when the duration d has passed since the start, and all replicas have reacted.
func (s *service) sleepUntil(d time.Duration) {
	time.Sleep(time.Until(s.start.Add(d)))
	synctest.Wait()
}

// job returns a job that works for the duration d, unless it is cancelled. The test fails if two jobs overlap.
func (s *service) job(r *replica, d time.Duration) func(context.Context) error {
	return func(ctx context.Context) error {
		i := s.begin(r)
		select {
		case <-time.After(d):
		case <-ctx.Done():
		}
		s.end(i, ctx.Err() == nil)
		return ctx.Err()
	}
}

func (s *service) begin(r *replica) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.running++
	if s.running > 1 {
		s.Errorf("%d jobs run at %v", s.running, time.Since(s.start))
	}
	s.runs = append(s.runs, run{by: r, start: time.Since(s.start)})
	return len(s.runs) - 1
}

func (s *service) end(i int, finished bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.running--
	s.runs[i].finished = finished
}

// wantRuns compares the runs until now. Each wanted start is the latest allowed one, apart from the start delay.
func (s *service) wantRuns(want ...run) {
	s.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.runs) != len(want) {
		s.Fatalf("got the runs %+v, want %+v", s.runs, want)
	}
	for i, got := range s.runs {
		if got.by != want[i].by || got.finished != want[i].finished || got.start > want[i].start+s.delay {
			s.Errorf("run %d: got %+v, want %+v", i, got, want[i])
		}
	}
}

func (r *replica) disconnect() { r.network.Refuse(errors.New("the network is down")) }
func (r *replica) reconnect()  { r.network.Refuse(nil) }

// kill stops the replica, and lets it release nothing.
func (r *replica) kill() {
	r.disconnect()
	r.stop()
}
