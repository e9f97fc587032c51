package outage

import (
	"context"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9/logging"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool"
)

const (
	locks  = 240
	expiry = 8 * time.Second // the default

	nearby  = time.Millisecond
	distant = 80 * time.Millisecond // one renewal of all locks takes 2 s
)

func TestMain(m *testing.M) {
	logging.Disable()
	runtime.GOMAXPROCS(1) // the race detector can crash if two threads run timers of one bubble
	m.Run()
}

func TestLocksSurviveAnOutageOfThreeSeconds(t *testing.T) {
	for name, library := range libraries {
		for _, how := range []outage{refusing, dropping, proxied, loading, stalling} {
			s := scene{library: library, servers: 1, roundTrip: distant, away: 1, how: how, length: 3 * time.Second}
			if lost := s.lostLocks(t); lost > 0 {
				t.Errorf("%s, %s: %d locks are lost, want none", name, how, lost)
			}
		}
	}
}

// The renewals wait in the client's queue, and the server returns without their script. Only the first renewals, which have
// not waited at the gate, may need a second command.
func TestOverdueRenewalsWaitOnlyOnce(t *testing.T) {
	for name, library := range libraries {
		s := scene{library: library, servers: 1, roundTrip: nearby, consumers: connections + 2, away: 1, how: proxied, length: 2400 * time.Millisecond}
		if lost := s.lostLocks(t); lost > connections {
			t.Errorf("%s: %d locks are lost, want at most %d", name, lost, connections)
		}
	}
}

// The locks survive only if the oldest ones are renewed first.
func TestLocksSurviveWhileGoRedisDials(t *testing.T) {
	for _, name := range []string{"go-redis 9", "go-redis 8"} {
		for _, servers := range []int{1, 3} {
			s := scene{library: libraries[name], servers: servers, roundTrip: distant, away: servers/2 + 1, how: dropping, length: 3700 * time.Millisecond}
			if lost := s.lostLocks(t); lost > 0 {
				t.Errorf("%s, %d servers: %d locks are lost, want none", name, servers, lost)
			}
		}
	}
}

// After the outage, the program takes all connections again, so the renewals must already wait in the client's queue.
func TestLocksSurviveBlockingCommandsAndAnOutage(t *testing.T) {
	s := scene{library: libraries["go-redis 9"], servers: 1, roundTrip: nearby, consumers: connections + 2, away: 1, how: dropping, length: 3 * time.Second}
	if lost := s.lostLocks(t); lost > 2*connections {
		t.Errorf("%d locks are lost, want at most %d", lost, 2*connections)
	}
}

func TestLocksSurviveBlockingCommandsBesideADeadServer(t *testing.T) {
	for name, library := range libraries {
		for _, how := range []outage{refusing, dropping} {
			s := scene{library: library, servers: 3, roundTrip: nearby, consumers: connections + 2, away: 1, how: how, length: 2 * expiry}
			if lost := s.lostLocks(t); lost > 0 {
				t.Errorf("%s, %s: %d locks are lost, want none", name, how, lost)
			}
		}
	}
}

// A scene is a process that holds its locks during an outage.
type scene struct {
	library   library
	servers   int
	roundTrip time.Duration
	consumers int // the goroutines that repeat BLPOP on each client

	away   int // how many of the servers have the outage
	how    outage
	length time.Duration
}

// lostLocks plays the scene in virtual time.
func (s scene) lostLocks(t *testing.T) (lost int) {
	for range 2 { // empties the sync.Pool in which go-redis keeps the timers of the previous bubble
		runtime.GC()
	}
	synctest.Test(t, func(t *testing.T) {
		lost = s.play(t.Context())
		time.Sleep(time.Minute) // in virtual time, until the goroutines of the clients have ended
	})
	return lost
}

func (s scene) play(ctx context.Context) (lost int) {
	var program sync.WaitGroup
	running, stop := context.WithCancel(ctx)
	var servers []*distantServer
	var nodes []pool.Pool
	for range s.servers {
		server := &distantServer{roundTrip: s.roundTrip}
		c := s.library(server)
		defer c.Close()
		servers = append(servers, server)
		nodes = append(nodes, c.node)
		for range s.consumers {
			program.Go(func() { consume(running, c) })
		}
	}
	locker := redlatch.New(nodes...)
	defer locker.Close(ctx)
	defer program.Wait()
	defer stop()

	var ended atomic.Int32
	for i := range locks {
		program.Go(func() {
			locker.Do(running, fmt.Sprint(i), work)
			ended.Add(1)
		})
		time.Sleep(expiry / 3 / locks) // in virtual time, to spread the renewals evenly
	}
	time.Sleep(expiry / 2) // in virtual time, until each lock was renewed
	for _, server := range servers[:s.away] {
		server.leave(s.how, s.length)
	}
	time.Sleep(expiry * 3 / 2) // in virtual time
	return int(ended.Load())
}

func work(held context.Context) error {
	<-held.Done()
	return nil
}

// consume occupies a connection until ctx ends.
func consume(ctx context.Context, c client) {
	time.Sleep(expiry / 2) // in virtual time, until all locks are acquired
	for pace := time.Tick(100 * time.Millisecond); ctx.Err() == nil; <-pace {
		c.pop()
	}
}
