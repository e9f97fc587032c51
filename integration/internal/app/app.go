// Package app uses redlatch as an application does, for the tests on real servers. It creates clients, pools and Lockers
// that end with their test, and has options and calls that many tests share.
package app

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/private"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/redigo"
)

// These options set both the expiry and the node timeout of a lock.
var (
	// With LongTimeout, waiting for a hanging node takes 30 s. A call that returns sooner has not waited for the node.
	LongTimeout = WithTimeouts(time.Minute, 30*time.Second)

	// With MediumTimeout, a client repeats a release after the node timeout, long before the lock expires. The second
	// release is necessary if the first release reaches the node before the request to acquire the lock.
	MediumTimeout = WithTimeouts(time.Minute, 3*time.Second)

	// With ShortTimeout, the node timeout is short enough for a test to wait for it.
	ShortTimeout = WithTimeouts(time.Minute, 600*time.Millisecond)

	// With ShortExpiry, the lock expires soon enough for a test to wait for the expiry. The node timeout is as long as
	// the expiry.
	ShortExpiry = WithTimeouts(time.Second, time.Second)
)

// WithTimeouts sets the expiry and the node timeout of a lock.
func WithTimeouts(expiry, nodeTimeout time.Duration) redlatch.Option {
	return func(m private.Mutex) {
		redlatch.WithExpiry(expiry)(m)
		redlatch.WithNodeTimeout(nodeTimeout)(m)
		m.Terms().Redsync.Expires = true // even from Locker.With, a Mutex sends only the requests that a test asks for
	}
}

// WaitingHook returns an option and a channel. If a call of Lock has to wait, the channel receives the reason. Use the
// option for only one call of Lock.
func WaitingHook() (redlatch.Option, <-chan error) {
	waits := make(chan error, 1)
	return redlatch.WithHooks(func(_ context.Context, e redlatch.Event) {
		if e.Kind == redlatch.Waiting {
			waits <- e.Err
		}
	}), waits
}

// Locker returns a Locker that uses the nodes and has its own connections.
func Locker(t testing.TB, nodes []*servers.Server) *redlatch.Locker {
	return redlatch.New(Pools(t, nodes)...)
}

// UserLocker returns a Locker that connects to s as the given user.
func UserLocker(t *testing.T, s *servers.Server, user string) *redlatch.Locker {
	return redlatch.New(redigo.NewPool(Closing(t, &redis.Pool{
		MaxIdle: 10,
		Dial: func() (redis.Conn, error) {
			return redis.Dial("tcp", s.Addr(), redis.DialUsername(user), redis.DialPassword("password"))
		},
	})))
}

// ClosingLocker arranges for l to be closed when the test ends, before its connections are closed.
func ClosingLocker(t *testing.T, l *redlatch.Locker) *redlatch.Locker {
	t.Cleanup(func() {
		if err := l.Close(suite.Context(t)); err != nil {
			t.Errorf("Close: %v", err)
		}
	})
	return l
}

// StepLocker returns the Locker for a step of an upgrade. The step "3" uses the first three nodes. The step "1+3" is a
// joint configuration: a lock needs both the first node and a quorum of the first three nodes.
func StepLocker(step string, addresses []string, open func(address string) pool.Pool) *redlatch.Locker {
	pools := make([]pool.Pool, len(addresses))
	first := func(number string) []pool.Pool {
		n, err := strconv.Atoi(number)
		if err != nil {
			panic(err) // a mistake in the test
		}
		for i := range n {
			if pools[i] == nil {
				pools[i] = open(addresses[i])
			}
		}
		return slices.Clone(pools[:n])
	}
	if old, next, joint := strings.Cut(step, "+"); joint {
		return redlatch.NewJoint(first(old), first(next))
	}
	return redlatch.New(first(step)...)
}

// ReadersOn returns a Locker whose calls are readers.
func ReadersOn(t *testing.T, nodes []*servers.Server) *redlatch.Locker {
	return ClosingLocker(t, Locker(t, nodes)).With(LongTimeout, redlatch.WithShared())
}

// Lock locks m; an error ends the test.
func Lock(t testing.TB, m *redlatch.Mutex) {
	t.Helper()
	if err := m.Lock(suite.Context(t)); err != nil {
		t.Fatalf("Lock: %v", err)
	}
}

// LockOnAll locks m, and waits until every node has the key. Mutex.Lock returns as soon as a quorum of the nodes has
// the key.
func LockOnAll(t testing.TB, m *redlatch.Mutex, nodes []*servers.Server) {
	t.Helper()
	Lock(t, m)
	expect.Held(t, nodes, m.Name(), m.Value())
}

// LockInBackground calls m.Lock in a goroutine, and returns the channel that receives its error.
func LockInBackground(t *testing.T, m *redlatch.Mutex) <-chan error {
	t.Helper()
	ctx := suite.Context(t)
	done := make(chan error, 1)
	go func() { done <- m.Lock(ctx) }()
	return done
}

// Extend extends m; an error ends the test.
func Extend(t testing.TB, m *redlatch.Mutex) {
	t.Helper()
	if err := m.Extend(suite.Context(t)); err != nil {
		t.Fatalf("Extend: %v", err)
	}
}

// Unlock unlocks m; an error ends the test.
func Unlock(t testing.TB, m *redlatch.Mutex) {
	t.Helper()
	if err := m.Unlock(suite.Context(t)); err != nil {
		t.Fatalf("Unlock: %v", err)
	}
}

// HoldLock acquires the lock "lock". The lock is released when the test ends, at the latest.
func HoldLock(t *testing.T, l *redlatch.Locker) *redlatch.Held {
	t.Helper()
	h, err := l.Hold(t.Context(), "lock", redlatch.WithMaxWait(suite.Timeout))
	suite.Must(t, err)
	t.Cleanup(func() { h.Release() })
	return h
}

// LockMany acquires 20 locks through l, and returns their sorted texts.
func LockMany(t *testing.T, l *redlatch.Locker, prefix string) (texts []string) {
	for i := range 20 {
		name := fmt.Sprint(prefix, 10+i)
		Lock(t, l.NewMutex(name, redlatch.WithOwner("a"), redlatch.WithExpiry(time.Hour)))
		texts = append(texts, name+` held "a" 0`)
	}
	return texts
}

// Listed returns the text of each lock that List yields, and the error.
func Listed(t *testing.T, l *redlatch.Locker, prefix string) (locks []string, _ error) {
	for s, err := range l.List(suite.Context(t), prefix) {
		if err != nil {
			return locks, err
		}
		locks = append(locks, StatusText(s))
	}
	return locks, nil
}

// StatusText returns all fields of s but the TTL.
func StatusText(s redlatch.Status) string {
	return fmt.Sprintf("%s %s %q %d", s.Name, s.State, s.Owner, s.Waiting)
}
