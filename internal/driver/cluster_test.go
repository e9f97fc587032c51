package driver_test

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// A master is a simulated server of a Redis Cluster.
type master struct {
	delay    time.Duration // until the server confirms or refuses the subscription
	refusal  error
	messages chan string // closing it breaks the connection

	open, published atomic.Int32
}

func newMaster(delay time.Duration, refusal error) *master {
	return &master{delay: delay, refusal: refusal, messages: make(chan string, 10)}
}

func (m *master) Idle() int { return 0 }

func (m *master) Do(_ context.Context, _ time.Duration, args ...any) (any, bool, error) {
	m.published.Add(1)
	m.messages <- args[2].(string)
	return int64(1), false, nil
}

func (m *master) Subscribe(ctx context.Context, _ string, subscribed func(), message func(string)) error {
	m.open.Add(1)
	defer m.open.Add(-1)
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(m.delay):
	}
	if m.refusal != nil {
		return m.refusal
	}
	subscribed()
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case payload, ok := <-m.messages:
			if !ok {
				return pool.ErrClosed
			}
			message(payload)
		}
	}
}

func listed(masters ...*master) driver.Masters {
	return func(context.Context) (all []protocol.Subscriber, _ error) {
		for _, m := range masters {
			all = append(all, m)
		}
		return all, nil
	}
}

// clusterNode returns a node whose own Commander must not be used.
func clusterNode(masters driver.Masters) *driver.Node {
	n := driver.NewNode(nil, nil, new(driver.State), nil)
	n.Masters = masters
	return n
}

var (
	errDead   = protocol.NotSent(errors.New("connection refused"))
	errNoPerm = &pool.ServerError{Message: "NOPERM no permissions"}
)

const ms = time.Millisecond

// The subscription is active when all healthy masters have confirmed it. It ends with the first broken connection.
func TestClusterSubscription(t *testing.T) {
	for name, test := range map[string]struct {
		delay   time.Duration
		refusal error
		upAfter time.Duration
	}{
		"healthy":  {30 * ms, nil, 30 * ms},
		"dead":     {ms, errDead, 20 * ms},
		"refusing": {30 * ms, errNoPerm, 30 * ms},
		"replica":  {ms, protocol.ErrNoNotifications, 20 * ms},
		"hung":     {time.Hour, nil, time.Second + 10*ms},
	} {
		synctest.Test(t, func(t *testing.T) {
			other, slow, fast := newMaster(test.delay, test.refusal), newMaster(20*ms, nil), newMaster(10*ms, nil)
			go func() {
				time.Sleep(time.Minute)
				slow.messages <- "a"
				synctest.Wait()
				fast.messages <- "b"
				synctest.Wait()
				close(slow.messages)
			}()
			start := time.Now()
			var calls []string
			err := clusterNode(listed(other, slow, fast)).Listen(t.Context(), "inbox",
				func() { calls = append(calls, time.Since(start).String()) }, func(value string) { calls = append(calls, value) })
			if want := []string{test.upAfter.String(), "a", "b"}; !slices.Equal(calls, want) || err != pool.ErrClosed {
				t.Errorf("%s: got %q, %v, want %q and ErrClosed", name, calls, err, want)
			}
			if open := other.open.Load() + slow.open.Load() + fast.open.Load(); open != 0 {
				t.Errorf("%s: %d connections are still open", name, open)
			}
			if fast.published.Load() != 1 || other.published.Load()+slow.published.Load() != 0 {
				t.Errorf("%s: want a single test message, on the fastest master", name)
			}
		})
	}
}

// A late master still notifies. The callbacks run one at a time, which the race detector checks.
func TestLateMaster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		late, fast := newMaster(time.Minute, nil), newMaster(ms, nil)
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		for _, m := range []*master{late, fast} {
			go func() {
				time.Sleep(2 * time.Minute)
				for range 100 {
					m.messages <- "a"
				}
			}()
		}
		ups, messages := 0, 0
		err := clusterNode(listed(late, fast)).Listen(ctx, "inbox", func() { ups++ }, func(string) { messages++ })
		if ups != 1 || messages != 200 || err != context.DeadlineExceeded {
			t.Errorf("got %d confirmations, %d messages and %v, want 1, 200 and the error of the context", ups, messages, err)
		}
	})
}

// Without any subscription, the error matches ErrNoNotifications only if another attempt is pointless.
func TestClusterWithoutSubscription(t *testing.T) {
	refusing := func(errs ...error) driver.Masters {
		var masters []*master
		for i, err := range errs {
			masters = append(masters, newMaster(time.Duration(i+1), err))
		}
		return listed(masters...)
	}
	for name, test := range map[string]struct {
		masters   driver.Masters
		want      error
		permanent bool
	}{
		"all refuse":       {refusing(protocol.ErrNoNotifications, errNoPerm, protocol.ErrNoNotifications), errNoPerm, true},
		"one is dead":      {refusing(errNoPerm, errDead, errNoPerm, protocol.ErrNoNotifications), errDead, false},
		"no masters":       {listed(), pool.ErrNotSent, false},
		"the search fails": {func(context.Context) ([]protocol.Subscriber, error) { return nil, errDead }, errDead, false},
		"a mock":           {func(context.Context) ([]protocol.Subscriber, error) { panic("unexpected call") }, pool.ErrNotSent, true},
		"the search hangs": {func(context.Context) ([]protocol.Subscriber, error) {
			time.Sleep(time.Minute)
			return nil, errDead
		}, pool.ErrNoAnswer, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			err := clusterNode(test.masters).Listen(t.Context(), "inbox", func() { t.Errorf("%s: up", name) }, nil)
			if !errors.Is(err, test.want) || errors.Is(err, protocol.ErrNoNotifications) != test.permanent {
				t.Errorf("%s: got %v, want %v, which matches ErrNoNotifications: %v", name, err, test.want, test.permanent)
			}
			time.Sleep(time.Minute)
		})
	}
}
