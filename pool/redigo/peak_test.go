package redigo_test

import (
	"context"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/slow"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool/redigo"
)

// A grantingConn leads to a server that grants every request after one round trip.
type grantingConn struct {
	redis.Conn
	roundTrip time.Duration
}

func (grantingConn) Close() error { return nil }
func (grantingConn) Err() error   { return nil }

func (c grantingConn) Do(command string, args ...any) (any, error) {
	return c.DoContext(context.Background(), command, args...)
}

func (c grantingConn) DoContext(ctx context.Context, command string, args ...any) (any, error) {
	if command == "" { // the pool flushes a connection that it receives back
		return nil, nil
	}
	ctx.Deadline() // as redigo does
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(c.roundTrip):
	}
	switch {
	case command == "SET":
		return "OK", nil
	case command == "EVALSHA" && args[0] == protocol.Scripts()["wait"].Hash:
		return []any{int64(1), int64(0), int64(protocol.Joined), "", "", int64(1)}, nil
	}
	return int64(1), nil
}

func (grantingConn) ReceiveContext(ctx context.Context) (any, error) { return nil, ctx.Err() }

// grantingPool returns a pool with so many connections, and the number of its dials.
func grantingPool(size int, roundTrip time.Duration) (*redis.Pool, *atomic.Int32) {
	dials := new(atomic.Int32)
	return &redis.Pool{MaxIdle: size, MaxActive: size, Wait: true, Dial: func() (redis.Conn, error) {
		dials.Add(1)
		return grantingConn{roundTrip: roundTrip}, nil
	}}, dials
}

// onOneThread is like synctest.Test. The race detector can crash if two threads run timers of one bubble:
// https://go.dev/issue/78156.
func onOneThread(t *testing.T, f func(*testing.T)) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	synctest.Test(t, f)
}

func TestBurstCancelsNoTestOnBorrow(t *testing.T) {
	onOneThread(t, func(t *testing.T) {
		p, dials := grantingPool(5, 23*time.Millisecond) // no test ends just as a try leaves the queue
		p.TestOnBorrowContext = func(ctx context.Context, c redis.Conn, _ time.Time) error {
			_, err := redis.DoContext(c, ctx, "PING")
			return err
		}
		locker := redlatch.New(redigo.NewPool(p))
		var calls sync.WaitGroup
		for i := range 150 {
			calls.Go(func() {
				if err := locker.NewMutex(fmt.Sprint(i), redlatch.WithMaxWait(time.Minute)).Lock(t.Context()); err != nil {
					t.Error(err)
				}
			})
		}
		calls.Wait()
		locker.Close(t.Context())
		if got := dials.Load(); got != 5 {
			t.Errorf("got %d dials, want 5", got)
		}
	})
}

// lostLocks holds so many locks for 40 s, and returns how many were lost or not acquired. It calls meanwhile after the last
// acquire.
func lostLocks(t *testing.T, p *redis.Pool, locks int, meanwhile func()) (lost int) {
	locker := redlatch.New(redigo.NewPool(p))
	defer locker.Close(t.Context())
	held := make(chan *redlatch.Held, locks)
	var calls sync.WaitGroup
	for first := range p.MaxActive {
		calls.Go(func() {
			for i := first; i < locks; i += p.MaxActive {
				if h, err := locker.Hold(t.Context(), fmt.Sprint(i), redlatch.WithMaxWait(time.Minute)); err == nil {
					held <- h
				}
			}
		})
	}
	calls.Wait()
	close(held)
	meanwhile()
	time.Sleep(40 * time.Second)
	lost = locks
	for h := range held {
		if h.Context().Err() == nil {
			lost--
		}
		calls.Go(func() { h.Release() })
	}
	calls.Wait()
	return lost
}

// lostBehind is like lostLocks, for 20 connections on which so many goroutines of the program run commands of a given length.
func lostBehind(t *testing.T, locks, goroutines int, length time.Duration) (lost int) {
	onOneThread(t, func(t *testing.T) {
		p, _ := grantingPool(20, time.Millisecond)
		var program sync.WaitGroup
		var stopped atomic.Bool
		run := func() {
			for !stopped.Load() {
				conn := p.Get()
				time.Sleep(length)
				conn.Close()
			}
		}
		lost = lostLocks(t, p, locks, func() {
			for range goroutines {
				program.Go(run)
			}
		})
		stopped.Store(true)
		program.Wait()
	})
	return lost
}

// Idle consumers occupy all connections with BLPOP.
func TestLocksSurviveWaitsBehindTheProgram(t *testing.T) {
	slow.SkipIfShort(t)
	for blocks := 500 * time.Millisecond; blocks <= 3*time.Second; blocks += 500 * time.Millisecond {
		if lost := lostBehind(t, 200, 24, blocks); lost > 0 {
			t.Errorf("behind waits of %v: %d of 200 locks are lost, want none", blocks, lost)
		}
	}
}

// Each command waits for 2.7 s. A renewal that gave up its place for the sake of probes would wait for longer.
func TestRenewalsKeepTheirPlaceInALongQueue(t *testing.T) {
	if lost := lostBehind(t, 15, 200, 300*time.Millisecond); lost > 0 {
		t.Errorf("%d of 15 locks are lost, want none", lost)
	}
}

// One renewal of all locks takes 5 of their 8 s. Renewals that waited inside the client would have too little validity.
func TestRenewalsThatFillThePoolStayAtTheGate(t *testing.T) {
	onOneThread(t, func(t *testing.T) {
		p, _ := grantingPool(4, 200*time.Millisecond)
		if lost := lostLocks(t, p, 100, func() {}); lost > 0 {
			t.Errorf("%d of 100 locks are lost, want none", lost)
		}
	})
}

// The first renewals are due while other locks are still being acquired. They must not all join the pool's queue.
func TestRenewalsStayAtTheGateInAPeakOfLocks(t *testing.T) {
	onOneThread(t, func(t *testing.T) {
		p, _ := grantingPool(2, 81*time.Millisecond)
		locker := redlatch.New(redigo.NewPool(p))
		defer locker.Close(t.Context())
		var calls sync.WaitGroup
		defer calls.Wait()
		working, stop := context.WithCancel(t.Context())
		defer stop()
		for i := range 100 {
			calls.Go(func() {
				locker.Do(working, fmt.Sprint(i), func(context.Context) error {
					<-working.Done()
					return nil
				})
			})
		}
		for start := time.Now(); time.Since(start) < 10*time.Second; time.Sleep(100 * time.Millisecond) {
			asked := time.Now()
			p.Get().Close()
			if waited := time.Since(asked); waited > 1500*time.Millisecond {
				t.Fatalf("after %v, the program has waited %v for a connection", asked.Sub(start), waited)
			}
		}
	})
}
