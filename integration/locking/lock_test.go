package locking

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
	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/proof/locktest"
)

func TestLockAndUnlock(t *testing.T) {
	suite.OnNodes(t, suite.OneAndThree, func(t *testing.T, nodes []*servers.Server) {
		m := app.Locker(t, nodes).NewMutex("lock", app.LongTimeout)
		if m.Name() != "lock" || m.Value() != "" || !m.Until().IsZero() {
			t.Fatalf("before Lock: got name %q, value %q, until %v", m.Name(), m.Value(), m.Until())
		}
		before := time.Now()
		app.Lock(t, m)
		after := time.Now()
		value, until := m.Value(), m.Until()
		if process := fmt.Sprintf("/%d/", os.Getpid()); !strings.Contains(value, process) {
			t.Errorf("got value %q, want one that contains the id of this process: %s", value, process)
		}
		const valid = time.Minute - time.Minute/100 - 2*time.Millisecond
		if until.Before(before.Add(valid)) || until.After(after.Add(valid)) {
			t.Errorf("got until %v after the call of Lock, want %v", until.Sub(before), valid)
		}
		expect.Held(t, nodes, "lock", value)
		if err := locktest.Valid(m); err != nil {
			t.Errorf("Valid: %v", err)
		}
		app.Unlock(t, m)
		expect.NothingLeft(t, nodes)
		if m.Value() != value || !m.Until().Equal(until) {
			t.Error("Unlock has changed Value or Until")
		}
	})
}

// The mutex uses the default options, except for a longer node timeout in case the machine is busy.
func TestDefaultExpiry(t *testing.T) {
	suite.OnNodes(t, suite.OneAndThree, func(t *testing.T, nodes []*servers.Server) {
		m := app.Locker(t, nodes).NewMutex("lock", redlatch.WithNodeTimeout(4*time.Second))
		suite.Must(t, m.Lock(t.Context()))
		expect.Held(t, nodes, "lock", m.Value())
		for _, s := range nodes {
			if ttl := admin.TimeToLive(t, s, "lock"); ttl > 8*time.Second || ttl < 4*time.Second {
				t.Errorf("got time to live %v, want almost 8s", ttl)
			}
		}
		suite.Must(t, m.Extend(t.Context()))
		suite.Must(t, m.Unlock(t.Context()))
		suite.Must(t, m.TryLock(t.Context()))
		suite.Must(t, m.Unlock(t.Context()))
		expect.NothingLeft(t, nodes)
	})
}

func TestWithExpiry(t *testing.T) {
	suite.OnNodes(t, suite.OneAndThree, func(t *testing.T, nodes []*servers.Server) {
		const expiry = 45*time.Second + 700*time.Microsecond // the expiry is rounded down to whole milliseconds
		m := app.Locker(t, nodes).NewMutex("lock", app.LongTimeout, redlatch.WithExpiry(expiry))
		app.LockOnAll(t, m, nodes)
		for _, s := range nodes {
			if ttl := admin.TimeToLive(t, s, "lock"); ttl > 45*time.Second || ttl < 25*time.Second {
				t.Errorf("got time to live %v, want almost 45s", ttl)
			}
		}
		admin.All(t, nodes, admin.Command("PEXPIRE", "lock", 1_000_000))
		app.Extend(t, m)
		expect.Eventually(t, "at most 45s to live on every node", func() bool {
			return !slices.ContainsFunc(nodes, func(s *servers.Server) bool {
				return admin.TimeToLive(t, s, "lock") > 45*time.Second
			})
		})
		app.Unlock(t, m)
	})
}

// If a lock is taken and the client does not wait for it, the error names the process that holds the lock.
func TestLockOfTakenLock(t *testing.T) {
	suite.OnNodes(t, suite.OneAndThree, func(t *testing.T, nodes []*servers.Server) {
		l := app.Locker(t, nodes)
		holder := l.NewMutex("lock", app.LongTimeout)
		app.LockOnAll(t, holder, nodes)

		m := l.NewMutex("lock", app.LongTimeout, redlatch.WithNoWait())
		for name, call := range map[string]func(context.Context) error{"Lock": m.Lock, "TryLock": m.TryLock} {
			err := call(t.Context())
			expect.Taken(t, name, err, len(nodes))
			if process := fmt.Sprintf("process %d ", os.Getpid()); err != nil && !strings.Contains(err.Error(), process) {
				t.Errorf("%s: got %q, want an error that names the holder: %s", name, err, process)
			}
		}
		expect.Taken(t, "Lock that waits", l.NewMutex("lock", app.LongTimeout, redlatch.WithMaxWait(200*time.Millisecond)).Lock(t.Context()), len(nodes))
		if m.Value() != "" || !m.Until().IsZero() {
			t.Errorf("after a failed Lock: got value %q, until %v, want neither", m.Value(), m.Until())
		}
		expect.Held(t, nodes, "lock", holder.Value())
		app.Unlock(t, holder)
		expect.NothingLeft(t, nodes)
	})
}

func TestLockWaitsForUnlock(t *testing.T) {
	suite.OnNodes(t, suite.OneAndThree, func(t *testing.T, nodes []*servers.Server) {
		l := app.Locker(t, nodes)
		holder := l.NewMutex("lock", app.LongTimeout)
		app.Lock(t, holder)

		hook, waits := app.WaitingHook()
		m := l.NewMutex("lock", app.LongTimeout, hook)
		done := make(chan error, 1)
		go func() { done <- m.Lock(suite.Context(t)) }()
		expect.Taken(t, "Waiting", <-waits, len(nodes))
		app.Unlock(t, holder)
		if err := <-done; err != nil {
			t.Fatalf("the waiter's Lock: %v", err)
		}
		app.Unlock(t, m)
		expect.NothingLeft(t, nodes)
	})
}

func TestExtendResetsExpiry(t *testing.T) {
	suite.OnNodes(t, suite.OneAndThree, func(t *testing.T, nodes []*servers.Server) {
		m := app.Locker(t, nodes).NewMutex("lock", app.LongTimeout)
		app.LockOnAll(t, m, nodes)
		admin.ShortenOnAll(t, nodes, "lock")
		until := m.Until()
		app.Extend(t, m)
		if !m.Until().After(until) {
			t.Errorf("got until %v, want one after %v", m.Until(), until)
		}
		expect.ExtendedOnAll(t, nodes, "lock")
		app.Unlock(t, m)
		expect.NothingLeft(t, nodes)
	})
}

func TestLockWithValueOfHolder(t *testing.T) {
	suite.OnNodes(t, suite.OneAndThree, func(t *testing.T, nodes []*servers.Server) {
		first := app.Locker(t, nodes).NewMutex("lock", app.LongTimeout)
		app.LockOnAll(t, first, nodes)

		second := app.Locker(t, nodes).NewMutex("lock", app.LongTimeout, redlatch.WithValue(first.Value()))
		if second.Value() != first.Value() || !second.Until().IsZero() {
			t.Errorf("got value %q, until %v; want %q and none", second.Value(), second.Until(), first.Value())
		}
		if err := locktest.Valid(second); err != nil {
			t.Errorf("Valid: %v", err)
		}
		app.Extend(t, second)
		if second.Until().Before(first.Until()) {
			t.Errorf("got until %v, want one after %v", second.Until(), first.Until())
		}
		app.Unlock(t, second)
		expect.NothingLeft(t, nodes)
		if err := first.Unlock(t.Context()); !errors.Is(err, redlatch.ErrLost) {
			t.Errorf("the first holder's Unlock: got %v, want ErrLost", err)
		}
	})
}
