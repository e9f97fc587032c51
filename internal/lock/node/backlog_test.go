package node_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/bubble"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool/memory"
)

// lockMany acquires so many locks whose names begin with prefix.
func lockMany(t testing.TB, locker *redlatch.Locker, prefix string, locks int, expiry time.Duration) []*redlatch.Mutex {
	t.Helper()
	mutexes := make([]*redlatch.Mutex, locks)
	for i := range mutexes {
		mutexes[i] = locker.NewMutex(fmt.Sprint(prefix, i), redlatch.WithExpiry(expiry))
		if err := mutexes[i].Lock(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	return mutexes
}

func unlockAll(t testing.TB, mutexes []*redlatch.Mutex) {
	t.Helper()
	for _, m := range mutexes {
		if err := m.Unlock(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
}

func wantCloseWithin(t testing.TB, locker *redlatch.Locker, limit time.Duration) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	if err := locker.Close(ctx); err != nil {
		t.Errorf("Close: got %v, want its return within %v", err, limit)
	}
}

// The releases of one Locker end with their keys, although those of another Locker are due earlier and stay pending.
func TestShortReleasesExpireAmongLongOnes(t *testing.T) {
	for name, fail := range map[string]func(*protocoltest.Faulty){
		"hung":     (*protocoltest.Faulty).Hang,
		"refusing": func(f *protocoltest.Faulty) { f.Refuse(errors.New("loading")) },
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				a, b, c := memory.New(), memory.New(), memory.New()
				third := protocoltest.Wrap(c)
				long, short := redlatch.New(a, b, third), redlatch.New(a, b, third)
				held := append(lockMany(t, long, "long", 200, time.Hour), lockMany(t, short, "short", 200, 5*time.Second)...)
				synctest.Wait()
				fail(third)
				unlockAll(t, held[:1])
				time.Sleep(time.Second)
				unlockAll(t, held[1:])
				wantCloseWithin(t, short, 8*time.Second)

				third.Refuse(nil)
				third.Resume()
				wantCloseWithin(t, long, 3*time.Second)
				if left := len(c.Keys()); left != 0 {
					t.Errorf("got %d keys after the recovery, want none", left)
				}
			})
		})
	}
}

// However often a program repeats a failed Unlock, the recovered server receives one release.
func TestRepeatedUnlockLeavesOneRelease(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		server := memory.New()
		faulty := protocoltest.Wrap(server)
		locker := redlatch.New(faulty)
		held := lockMany(t, locker, "lock", 3, time.Hour)
		faulty.Refuse(errors.New("loading"))
		for range 10 {
			for _, m := range held {
				if m.Unlock(t.Context()) == nil {
					t.Fatal("Unlock has succeeded without a server")
				}
			}
		}
		synctest.Wait()
		faulty.Refuse(nil)
		faulty.ClearRequests()
		wantCloseWithin(t, locker, 2*time.Second)
		if sent, left := len(faulty.Requests()), len(server.Keys()); sent != len(held) || left != 0 {
			t.Errorf("got %d requests and %d keys, want %d and none", sent, left, len(held))
		}
	})
}

// BenchmarkPendingReleases measures an Unlock beside a hung server, together with its release after the recovery.
func BenchmarkPendingReleases(b *testing.B) {
	for _, locks := range []int{3_000, 30_000} {
		b.Run(fmt.Sprint(locks), func(b *testing.B) {
			for b.Loop() {
				b.StopTimer()
				third := protocoltest.Wrap(memory.New())
				locker := redlatch.New(memory.New(), memory.New(), third)
				held := lockMany(b, locker, "lock", locks, time.Hour)
				time.Sleep(time.Second) // until each server has all keys
				third.Hang()
				unlockAll(b, held[:1])
				time.Sleep(time.Second) // until the Locker has noticed the silence
				b.StartTimer()
				unlockAll(b, held[1:])
				third.Resume()
				wantCloseWithin(b, locker, time.Minute)
			}
			b.ReportMetric(float64(b.Elapsed().Microseconds())/float64(b.N*locks), "µs/lock")
		})
	}
}
