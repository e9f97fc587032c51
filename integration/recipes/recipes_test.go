package recipes

import (
	"context"
	"errors"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alicebob/miniredis/v2"
	"github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/goredis"
	"github.com/redlatch/redlatch/pool/memory"
)

// Three replicas call CleanUp, and one of them runs the job. Five minutes later, the job is due again.
func TestCleanUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // in virtual time, so that Sleep returns at once
		server, runs := memory.New(), 0
		job := func(context.Context) error { runs++; return nil }
		for range 2 {
			for range 3 {
				if err := CleanUp(t.Context(), redlatch.New(server), job); err != nil {
					t.Error(err)
				}
			}
			time.Sleep(5 * time.Minute)
		}
		if runs != 2 {
			t.Errorf("the job has run %d times, want 2", runs)
		}
	})
}

// miniredis is a Redis server that is written in Go. Tests can connect to it with the program's own client library.
func TestCleanUpOnMiniredis(t *testing.T) {
	server, runs := miniredis.RunT(t), 0
	client := redis.NewClient(&redis.Options{Addr: server.Addr()})
	defer client.Close()
	locker := redlatch.New(goredis.NewPool(client))
	for range 2 {
		for range 3 {
			if err := CleanUp(t.Context(), locker, func(context.Context) error { runs++; return nil }); err != nil {
				t.Error(err)
			}
		}
		server.FastForward(5 * time.Minute)
	}
	if runs != 2 {
		t.Errorf("the job has run %d times, want 2", runs)
	}
}

// If the job fails, the next replica runs it again.
func TestCleanUpFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, failure := memory.New(), errors.New("the disk is full")
		for range 2 {
			if err := CleanUp(t.Context(), redlatch.New(server), func(context.Context) error { return failure }); err != failure {
				t.Errorf("got %v, want the error of the job", err)
			}
		}
	})
}

// newLocker returns the Locker of a replica that uses these servers.
func newLocker(servers []*memory.Node) *redlatch.Locker {
	var pools []pool.Pool
	for _, s := range servers {
		pools = append(pools, s)
	}
	return redlatch.New(pools...)
}

// One replica is the leader. When it shuts down, another replica immediately becomes the leader.
func TestLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, replicas := memory.New(), make([]Leader, 2)
		var stop [2]func()
		for i := range replicas {
			ctx, cancel := context.WithCancel(t.Context())
			locker, done := redlatch.New(server), make(chan error)
			go func() {
				done <- replicas[i].Run(ctx, locker, func(ctx context.Context) error { <-ctx.Done(); return nil })
			}()
			stop[i] = func() {
				cancel()
				if err := errors.Join(<-done, locker.Close(t.Context())); err != nil {
					t.Error(err)
				}
			}
			time.Sleep(time.Second)
		}
		for leader := range replicas {
			for i := range replicas {
				health := httptest.NewRecorder()
				replicas[i].ServeHTTP(health, nil)
				leads := health.Body.String() == "{\"leader\": true}\n"
				if leads != (i == leader) {
					t.Errorf("replica %d reports %s, but replica %d leads", i, health.Body, leader)
				}
			}
			stop[leader]()
			synctest.Wait()
		}
	})
}

// The health endpoint reports a leader only when its work begins. If the server loses the key, the start delay lets
// the old leader stop first.
func TestLeaderWithDelay(t *testing.T) {
	inService(t, startDelay, func(s *service) {
		var leaders [2]Leader
		var replicas [2]*replica
		for i := range leaders {
			replicas[i] = s.add(func(r *replica) { leaders[i].Run(r.ctx, r.locker, s.job(r, time.Hour)) })
		}
		if leaders[0].Leads() || leaders[1].Leads() {
			s.Error("a replica leads during the delay")
		}
		s.sleepUntil(time.Minute)
		replicas[0].disconnect()
		s.server.Clear()
		s.sleepUntil(2 * time.Minute)
		if leaders[0].Leads() || !leaders[1].Leads() {
			s.Errorf("the replicas report %t and %t, want only the second one to lead", leaders[0].Leads(), leaders[1].Leads())
		}
		s.wantRuns(run{replicas[0], 0, false}, run{replicas[1], time.Minute + expiry, false})
	})
}

// The other replicas skip the job during the start delay, and after the job.
func TestCleanUpWithDelay(t *testing.T) {
	inService(t, startDelay, func(s *service) {
		cleanUp := func(r *replica) {
			if err := CleanUp(r.ctx, r.locker, s.job(r, time.Second)); err != nil {
				s.Error(err)
			}
		}
		first := s.add(cleanUp)
		s.add(cleanUp)
		s.sleepUntil(time.Minute)
		s.add(cleanUp)
		s.sleepUntil(10 * time.Minute)
		next := s.add(cleanUp)
		s.sleepUntil(11 * time.Minute)
		s.wantRuns(run{first, 0, true}, run{next, 10 * time.Minute, true})
	})
}
