package integration

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/proof/locktest"
)

func TestLockAndUnlock(t *testing.T) {
	onNodes(t, oneAndThree, func(t *testing.T, nodes []*servers.Server) {
		m := locker(t, nodes).NewMutex("lock", longTimeout)
		if m.Name() != "lock" || m.Value() != "" || !m.Until().IsZero() {
			t.Fatalf("before Lock: got name %q, value %q, until %v", m.Name(), m.Value(), m.Until())
		}
		before := time.Now()
		lock(t, m)
		after := time.Now()
		value, until := m.Value(), m.Until()
		if process := fmt.Sprintf("/%d/", os.Getpid()); !strings.Contains(value, process) {
			t.Errorf("got value %q, want one that contains the id of this process: %s", value, process)
		}
		const valid = time.Minute - time.Minute/100 - 2*time.Millisecond
		if until.Before(before.Add(valid)) || until.After(after.Add(valid)) {
			t.Errorf("got until %v after the call of Lock, want %v", until.Sub(before), valid)
		}
		held(t, nodes, "lock", value)
		if err := locktest.Valid(m); err != nil {
			t.Errorf("Valid: %v", err)
		}
		unlock(t, m)
		nothingLeft(t, nodes)
		if m.Value() != value || !m.Until().Equal(until) {
			t.Error("Unlock has changed Value or Until")
		}
	})
}

// The mutex uses the default options, except for a longer node timeout in case the machine is busy.
func TestDefaultExpiry(t *testing.T) {
	onNodes(t, oneAndThree, func(t *testing.T, nodes []*servers.Server) {
		m := locker(t, nodes).NewMutex("lock", redlatch.WithNodeTimeout(4*time.Second))
		must(t, m.Lock(t.Context()))
		held(t, nodes, "lock", m.Value())
		for _, s := range nodes {
			if ttl := timeToLive(t, s, "lock"); ttl > 8*time.Second || ttl < 4*time.Second {
				t.Errorf("got time to live %v, want almost 8s", ttl)
			}
		}
		must(t, m.Extend(t.Context()))
		must(t, m.Unlock(t.Context()))
		must(t, m.TryLock(t.Context()))
		must(t, m.Unlock(t.Context()))
		nothingLeft(t, nodes)
	})
}

func TestWithExpiry(t *testing.T) {
	onNodes(t, oneAndThree, func(t *testing.T, nodes []*servers.Server) {
		const expiry = 45*time.Second + 700*time.Microsecond // the expiry is rounded down to whole milliseconds
		m := locker(t, nodes).NewMutex("lock", longTimeout, redlatch.WithExpiry(expiry))
		lockOnAll(t, m, nodes)
		for _, s := range nodes {
			if ttl := timeToLive(t, s, "lock"); ttl > 45*time.Second || ttl < 25*time.Second {
				t.Errorf("got time to live %v, want almost 45s", ttl)
			}
		}
		all(t, nodes, command("PEXPIRE", "lock", 1_000_000))
		extend(t, m)
		eventually(t, "at most 45s to live on every node", func() bool {
			return !slices.ContainsFunc(nodes, func(s *servers.Server) bool {
				return timeToLive(t, s, "lock") > 45*time.Second
			})
		})
		unlock(t, m)
	})
}

// If a lock is taken and the client does not wait for it, the error names the process that holds the lock.
func TestLockOfTakenLock(t *testing.T) {
	onNodes(t, oneAndThree, func(t *testing.T, nodes []*servers.Server) {
		l := locker(t, nodes)
		holder := l.NewMutex("lock", longTimeout)
		lockOnAll(t, holder, nodes)

		m := l.NewMutex("lock", longTimeout, redlatch.WithNoWait())
		for name, call := range map[string]func(context.Context) error{"Lock": m.Lock, "TryLock": m.TryLock} {
			err := call(t.Context())
			wantTaken(t, name, err, len(nodes))
			if process := fmt.Sprintf("process %d ", os.Getpid()); err != nil && !strings.Contains(err.Error(), process) {
				t.Errorf("%s: got %q, want an error that names the holder: %s", name, err, process)
			}
		}
		wantTaken(t, "Lock that waits", l.NewMutex("lock", longTimeout, redlatch.WithMaxWait(200*time.Millisecond)).Lock(t.Context()), len(nodes))
		if m.Value() != "" || !m.Until().IsZero() {
			t.Errorf("after a failed Lock: got value %q, until %v, want neither", m.Value(), m.Until())
		}
		held(t, nodes, "lock", holder.Value())
		unlock(t, holder)
		nothingLeft(t, nodes)
	})
}

func TestLockWaitsForUnlock(t *testing.T) {
	onNodes(t, oneAndThree, func(t *testing.T, nodes []*servers.Server) {
		l := locker(t, nodes)
		holder := l.NewMutex("lock", longTimeout)
		lock(t, holder)

		hook, waits := waitingHook()
		m := l.NewMutex("lock", longTimeout, hook)
		done := make(chan error, 1)
		go func() { done <- m.Lock(testContext(t)) }()
		wantTaken(t, "Waiting", <-waits, len(nodes))
		unlock(t, holder)
		if err := <-done; err != nil {
			t.Fatalf("the waiter's Lock: %v", err)
		}
		unlock(t, m)
		nothingLeft(t, nodes)
	})
}

func TestExtendResetsExpiry(t *testing.T) {
	onNodes(t, oneAndThree, func(t *testing.T, nodes []*servers.Server) {
		m := locker(t, nodes).NewMutex("lock", longTimeout)
		lockOnAll(t, m, nodes)
		shortenOnAll(t, nodes, "lock")
		until := m.Until()
		extend(t, m)
		if !m.Until().After(until) {
			t.Errorf("got until %v, want one after %v", m.Until(), until)
		}
		extendedOnAll(t, nodes, "lock")
		unlock(t, m)
		nothingLeft(t, nodes)
	})
}

func TestLockWithValueOfHolder(t *testing.T) {
	onNodes(t, oneAndThree, func(t *testing.T, nodes []*servers.Server) {
		first := locker(t, nodes).NewMutex("lock", longTimeout)
		lockOnAll(t, first, nodes)

		second := locker(t, nodes).NewMutex("lock", longTimeout, redlatch.WithValue(first.Value()))
		if second.Value() != first.Value() || !second.Until().IsZero() {
			t.Errorf("got value %q, until %v; want %q and none", second.Value(), second.Until(), first.Value())
		}
		if err := locktest.Valid(second); err != nil {
			t.Errorf("Valid: %v", err)
		}
		extend(t, second)
		if second.Until().Before(first.Until()) {
			t.Errorf("got until %v, want one after %v", second.Until(), first.Until())
		}
		unlock(t, second)
		nothingLeft(t, nodes)
		if err := first.Unlock(t.Context()); !errors.Is(err, redlatch.ErrLost) {
			t.Errorf("the first holder's Unlock: got %v, want ErrLost", err)
		}
	})
}
