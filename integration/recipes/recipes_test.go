package recipes

import (
	"context"
	"errors"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alicebob/miniredis/v2"
	"github.com/go-co-op/gocron/v2"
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

// Three replicas schedule a job that takes 10 ms and is due every second. The clocks of the replicas differ by up to
// 150 ms. The job runs five times in five seconds, even though one replica stops during this time.
func TestSchedulers(t *testing.T) {
	for _, servers := range [][]*memory.Node{{memory.New()}, {memory.New(), memory.New(), memory.New()}} {
		synctest.Test(t, func(t *testing.T) {
			runs := make(chan time.Time, 100)
			for replica := range 3 {
				s, err := NewScheduler(newLocker(servers), time.Second)
				if err != nil {
					t.Fatal(err)
				}
				job := gocron.NewTask(func() { runs <- time.Now(); time.Sleep(10 * time.Millisecond) })
				if _, err := s.NewJob(gocron.DurationJob(time.Second), job, gocron.WithName("report")); err != nil {
					t.Fatal(err)
				}
				s.Start()
				defer s.Shutdown()
				if replica == 0 {
					time.AfterFunc(2500*time.Millisecond, func() { s.StopJobs() })
				}
				time.Sleep(75 * time.Millisecond)
			}
			time.Sleep(5*time.Second + 200*time.Millisecond)
			if len(runs) != 5 {
				t.Errorf("%d servers: the job has run %d times, want 5", len(servers), len(runs))
			}
		})
	}
}

// One replica is the leader, and runs the jobs. When it shuts down, another replica immediately becomes the leader.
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
				if leads != (i == leader) || leads != (replicas[i].IsLeader(t.Context()) == nil) {
					t.Errorf("replica %d reports %s, but replica %d leads", i, health.Body, leader)
				}
			}
			stop[leader]()
			synctest.Wait()
		}
	})
}
