package locking

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// permitKey returns the key of a permit of the lock "export", as the method keys reports it.
func (u setupUser) permitKey(permit int) string {
	own := u.prefix
	if u.hook != nil {
		own = strings.TrimPrefix(own, u.hook(u.ctx))
	}
	return strings.TrimPrefix(protocol.PermitKey(own+"export", permit), own)
}

// seekers returns the members of the permits' wait queue on all servers.
func (u setupUser) seekers() (members []string) {
	for i, keys := range u.keys() {
		for _, key := range keys {
			if strings.HasSuffix(key, ":permits") {
				found, err := redis.Strings(u.nodes[i].Do("ZRANGE", u.prefix+key, 0, -1))
				suite.Must(u.T, err)
				members = append(members, found...)
			}
		}
	}
	return members
}

// usePermits checks that a fourth client waits in the queue for one of three permits, and that each permit has one
// holder at a time.
func (u setupUser) usePermits() {
	three := redlatch.WithPermits(3)
	var holders [3]*redlatch.Held
	var taken []string
	for range holders {
		held, err := u.a.Hold(u.ctx, "export", three)
		suite.Must(u.T, err)
		defer held.Release()
		permit := redlatch.Permit(held.Context())
		holders[permit], taken = held, append(taken, u.permitKey(permit))
		u.wantKeys(taken...)
	}
	u.wantTaken("a fourth permit", u.b.Do(u.ctx, "export", app.NoWork, three, redlatch.WithNoWait()))
	u.wantTaken("the plain lock", u.b.Do(u.ctx, "export", app.NoWork, redlatch.WithNoWait()))

	hook, waits := app.WaitingHook()
	waiter := u.b.NewMutex("export", three, hook)
	done := make(chan error, 1)
	go func() { done <- waiter.Lock(u.ctx) }()
	select {
	case <-waits:
	case err := <-done:
		u.Fatalf("a fourth permit: got %v, want the call to wait", err)
	}
	if u.hasHelperKeys() {
		expect.Eventually(u, "the client is in the wait queue, and listens if it may", func() bool {
			members := u.seekers()
			return len(members) > 0 && !slices.ContainsFunc(members, func(m string) bool { return strings.HasPrefix(m, " ") != u.polls })
		})
	}
	suite.Must(u.T, holders[2].Release())
	suite.Must(u.T, <-done)
	if waiter.Permit() != 2 {
		u.Errorf("got the permit %d, want the released permit 2", waiter.Permit())
	}
	u.wantGreaterToken(waiter.Fence(), redlatch.FenceOf(holders[2].Context(), "export"))
	suite.Must(u.T, errors.Join(waiter.Unlock(u.ctx), holders[0].Release(), holders[1].Release()))

	var inUse [3]sync.Mutex
	u.crowd(6, func(_ int, l *redlatch.Locker) error {
		return l.Do(u.ctx, "export", func(ctx context.Context) error {
			return exclusively(&inUse[redlatch.Permit(ctx)])
		}, three)
	})
}

// exclusively holds the mutexes for a moment. It fails if another goroutine holds one of them.
func exclusively(mutexes ...*sync.Mutex) error {
	for _, mu := range mutexes {
		if !mu.TryLock() {
			return errors.New("a lock has two holders")
		}
		defer mu.Unlock()
	}
	time.Sleep(2 * time.Millisecond) // the work lasts, so that a second holder would overlap it
	return nil
}

// A replica must not keep a wait queue for permits, or report that they are free.
func TestPermitsOnAReplica(t *testing.T) {
	suite.OnEachImage(t, func(t *testing.T, g *servers.Group) {
		nodes := g.Nodes(t, 1)
		admin.Do(t, nodes[0], "REPLICAOF", "127.0.0.1", "1") // no server listens on this address
		defer nodes[0].Promote()
		for _, leave := range []bool{false, true} {
			a, err := app.Pools(t, nodes)[0].Ask(suite.Context(t), protocol.Request{
				Op: protocol.Check, Name: "lock", Value: "v", Timeout: suite.Timeout, Permits: &protocol.PermitRequest{Permits: 2, Count: 2, Leave: leave},
			})
			if refusal := new(pool.ServerError); !errors.As(err, &refusal) || !strings.HasPrefix(refusal.Message, "READONLY ") {
				t.Errorf("got %+v, %v, want READONLY", a, err)
			}
		}
	})
}

// A server with full memory grants no permits, but releases them. A waiting client succeeds when memory is free again.
func TestPermitsWithFullMemory(t *testing.T) {
	suite.OnEachImage(t, func(t *testing.T, g *servers.Group) {
		nodes := g.Nodes(t, 1)
		l := app.ClosingLocker(t, app.Locker(t, nodes)).With(app.LongTimeout, redlatch.WithPermits(2))
		holder := l.NewMutex("lock")
		app.Lock(t, holder)
		admin.Do(t, nodes[0], "CONFIG", "SET", "maxmemory", "1")
		if err := l.NewMutex("lock").TryLock(suite.Context(t)); !errors.Is(err, redlatch.ErrNoQuorum) || !strings.Contains(err.Error(), "OOM") {
			t.Errorf("TryLock: got %v, want ErrNoQuorum because of OOM", err)
		}
		app.Unlock(t, holder)
		expect.NothingLeft(t, nodes)
		hook, waits := app.WaitingHook()
		waiter := l.NewMutex("lock", hook)
		done := app.LockInBackground(t, waiter)
		select {
		case <-waits:
		case err := <-done:
			t.Fatalf("Lock: got %v, want it to wait", err)
		}
		admin.Do(t, nodes[0], "CONFIG", "SET", "maxmemory", "0")
		suite.Must(t, <-done)
		app.Unlock(t, waiter)
		expect.NothingLeft(t, nodes)
	})
}
