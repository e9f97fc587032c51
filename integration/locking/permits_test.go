package integration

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
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/pool"
)

// permitKey returns the key of a permit of the lock "export", as the method keys reports it.
func (u setupUser) permitKey(permit int) string {
	own := u.prefix
	if u.hook != nil {
		own = strings.TrimPrefix(own, u.hook(u.ctx))
	}
	return strings.TrimPrefix(pool.PermitKey(own+"export", permit), own)
}

// seekers returns the members of the permits' wait queue on all servers.
func (u setupUser) seekers() (members []string) {
	for i, keys := range u.keys() {
		for _, key := range keys {
			if strings.HasSuffix(key, ":permits") {
				found, err := redis.Strings(u.nodes[i].Do("ZRANGE", u.prefix+key, 0, -1))
				must(u.T, err)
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
		must(u.T, err)
		defer held.Release()
		permit := redlatch.Permit(held.Context())
		holders[permit], taken = held, append(taken, u.permitKey(permit))
		u.wantKeys(taken...)
	}
	u.wantTaken("a fourth permit", u.b.Do(u.ctx, "export", noWork, three, redlatch.WithNoWait()))
	u.wantTaken("the plain lock", u.b.Do(u.ctx, "export", noWork, redlatch.WithNoWait()))

	hook, waits := waitingHook()
	waiter := u.b.NewMutex("export", three, hook)
	done := make(chan error, 1)
	go func() { done <- waiter.Lock(u.ctx) }()
	select {
	case <-waits:
	case err := <-done:
		u.Fatalf("a fourth permit: got %v, want the call to wait", err)
	}
	if u.hasHelperKeys() {
		eventually(u, "the client is in the wait queue, and listens if it may", func() bool {
			members := u.seekers()
			return len(members) > 0 && !slices.ContainsFunc(members, func(m string) bool { return strings.HasPrefix(m, " ") != u.polls })
		})
	}
	must(u.T, holders[2].Release())
	must(u.T, <-done)
	if waiter.Permit() != 2 {
		u.Errorf("got the permit %d, want the released permit 2", waiter.Permit())
	}
	u.wantGreaterToken(waiter.Fence(), redlatch.FenceOf(holders[2].Context(), "export"))
	must(u.T, errors.Join(waiter.Unlock(u.ctx), holders[0].Release(), holders[1].Release()))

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
	onEachImage(t, func(t *testing.T, g *servers.Group) {
		nodes := g.Nodes(t, 1)
		do(t, nodes[0], "REPLICAOF", "127.0.0.1", "1") // no server listens on this address
		defer nodes[0].Promote()
		for _, leave := range []bool{false, true} {
			a, err := pools(t, nodes)[0].Ask(testContext(t), pool.Request{
				Op: pool.Check, Name: "lock", Value: "v", Timeout: testTimeout, Permits: &pool.PermitRequest{Permits: 2, Count: 2, Leave: leave},
			})
			if refusal := new(pool.ServerError); !errors.As(err, &refusal) || !strings.HasPrefix(refusal.Message, "READONLY ") {
				t.Errorf("got %+v, %v, want READONLY", a, err)
			}
		}
	})
}

// A server with full memory grants no permits, but releases them. A waiting client succeeds when memory is free again.
func TestPermitsWithFullMemory(t *testing.T) {
	onEachImage(t, func(t *testing.T, g *servers.Group) {
		nodes := g.Nodes(t, 1)
		l := closingLocker(t, locker(t, nodes)).With(longTimeout, redlatch.WithPermits(2))
		holder := l.NewMutex("lock")
		lock(t, holder)
		do(t, nodes[0], "CONFIG", "SET", "maxmemory", "1")
		if err := l.NewMutex("lock").TryLock(testContext(t)); !errors.Is(err, redlatch.ErrNoQuorum) || !strings.Contains(err.Error(), "OOM") {
			t.Errorf("TryLock: got %v, want ErrNoQuorum because of OOM", err)
		}
		unlock(t, holder)
		nothingLeft(t, nodes)
		hook, waits := waitingHook()
		waiter := l.NewMutex("lock", hook)
		done := lockInBackground(t, waiter)
		select {
		case <-waits:
		case err := <-done:
			t.Fatalf("Lock: got %v, want it to wait", err)
		}
		do(t, nodes[0], "CONFIG", "SET", "maxmemory", "0")
		must(t, <-done)
		unlock(t, waiter)
		nothingLeft(t, nodes)
	})
}
