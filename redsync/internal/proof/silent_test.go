package proof_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/redsync"
)

// releaseSilently lets a replica wait for several of its own turns, each of which ends without a notification.
func (w *world) releaseSilently(newMutex replica) {
	var releases sync.WaitGroup
	defer releases.Wait()
	for range 8 {
		m := newMutex(name)
		if err := m.Lock(); err != nil {
			w.Fatalf("Lock: %v", err)
		}
		releases.Go(func() {
			time.Sleep(450 * time.Millisecond)
			for _, node := range w.nodes {
				node.Ask(w.Context(), protocol.Request{Op: protocol.Release, Name: name, Value: m.Value()})
			}
		})
	}
}

// compete keeps the lock busy with two workers for each replica, and returns the turns of each replica.
func (w *world) compete(replicas []replica, length time.Duration) []int {
	running, stop := context.WithTimeout(w.Context(), length)
	defer stop()
	pause := func() { time.Sleep(20*time.Millisecond + rand.N(40*time.Millisecond)) }
	var mu sync.Mutex
	turns := make([]int, len(replicas)) // guarded by mu
	var workers sync.WaitGroup
	for worker := range 2 * len(replicas) {
		workers.Go(func() {
			for ; running.Err() == nil; pause() {
				m := replicas[worker/2](name)
				if m.LockContext(running) != nil {
					continue
				}
				mu.Lock()
				turns[worker/2]++
				mu.Unlock()
				pause()
				m.Unlock()
			}
		})
	}
	workers.Wait()
	return turns
}

func TestSilentReleasesStarveNoReplica(t *testing.T) {
	for kind, delay := range map[string]redsync.Option{
		"fixed":   redsync.WithRetryDelay(100 * time.Millisecond),
		"growing": redsync.WithRetryDelayFunc(func(try int) time.Duration { return time.Duration(try) * 40 * time.Millisecond }),
	} {
		for _, nodes := range []int{1, 3} {
			t.Run(fmt.Sprint(kind, "/", nodes), func(t *testing.T) {
				inWorld(t, nodes, func(w *world) {
					replicas := w.replicas(3, delay)
					w.releaseSilently(replicas[0])
					turns := w.compete(replicas, 5*time.Second)
					if slices.Min(turns) < slices.Max(turns)/2 {
						w.Errorf("got %v turns, want similar numbers", turns)
					}
				})
			})
		}
	}
}

func TestPollsAfterSilentReleasesUseUpNoTries(t *testing.T) {
	const tries, delay, roundTrip = 8, 100 * time.Millisecond, time.Millisecond
	for _, nodes := range []int{1, 3} {
		inWorld(t, nodes, func(w *world) {
			var delays []int
			record := func(try int) time.Duration {
				delays = append(delays, try)
				return delay
			}
			newMutex := w.replicas(1, redsync.WithTries(tries), redsync.WithRetryDelayFunc(record))[0]
			w.releaseSilently(newMutex)
			w.lock()
			delays = nil
			start := time.Now()
			err := newMutex(name).Lock()
			if got, least := time.Since(start), (tries-1)*(delay+2*roundTrip); err == nil || got < least {
				w.Errorf("%d nodes: got %v after %v, want a failure after at least %v", nodes, err, got, least)
			}
			if want := []int{1, 2, 3, 4, 5, 6, 7}; !slices.Equal(delays, want) {
				w.Errorf("%d nodes: got delays for the tries %v, want %v", nodes, delays, want)
			}
		})
	}
}
