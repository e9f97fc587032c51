package redigo_test

import (
	"context"
	"errors"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/redigo"
)

// opened returns the node for p, and closes p when the test ends.
func opened(t testing.TB, p redigo.Pool) pool.Pool {
	t.Cleanup(func() { p.(io.Closer).Close() })
	return redigo.NewPool(p)
}

// wrapped is a pool whose type is not defined by redigo.
type wrapped struct{ *redis.Pool }

// bare is a connection that supports neither timeouts nor contexts.
type bare struct{ redis.Conn }

// timed is a connection that supports timeouts, but not contexts.
type timed struct{ redis.ConnWithTimeout }

// kinds lists common types of pools. They differ in the operations that redigo can interrupt.
var kinds = map[string]func(addr string) redigo.Pool{
	"Dial": func(addr string) redigo.Pool {
		return &redis.Pool{MaxIdle: 8, Dial: func() (redis.Conn, error) { return redis.Dial("tcp", addr) }}
	},
	"DialContext": func(addr string) redigo.Pool {
		return &redis.Pool{MaxIdle: 8, IdleTimeout: time.Minute, DialContext: func(ctx context.Context) (redis.Conn, error) {
			return redis.DialContext(ctx, "tcp", addr)
		}}
	},
	"TestOnBorrow": func(addr string) redigo.Pool {
		return &redis.Pool{
			MaxIdle: 8,
			Dial:    func() (redis.Conn, error) { return redis.Dial("tcp", addr) },
			TestOnBorrow: func(c redis.Conn, _ time.Time) error {
				_, err := c.Do("PING") // hangs if the server hangs
				return err
			},
		}
	},
	"handshake": func(addr string) redigo.Pool {
		return &redis.Pool{MaxIdle: 8, Dial: func() (redis.Conn, error) {
			c, err := redis.Dial("tcp", addr)
			if err == nil {
				c.Do("PING") // hangs if the server hangs, as AUTH would
			}
			return c, err
		}}
	},
	"another's pool": func(addr string) redigo.Pool {
		return wrapped{&redis.Pool{MaxIdle: 8, Dial: func() (redis.Conn, error) { return redis.Dial("tcp", addr) }}}
	},
	"another's connections": func(addr string) redigo.Pool {
		return &redis.Pool{MaxIdle: 8, Dial: func() (redis.Conn, error) {
			c, err := redis.Dial("tcp", addr, redis.DialReadTimeout(time.Minute))
			return bare{c}, err
		}}
	},
	"connections without contexts": func(addr string) redigo.Pool {
		return &redis.Pool{MaxIdle: 8, Dial: func() (redis.Conn, error) {
			c, err := redis.Dial("tcp", addr)
			if err != nil {
				return nil, err
			}
			return timed{c.(redis.ConnWithTimeout)}, nil
		}}
	},
	"no idle connections": func(addr string) redigo.Pool {
		return &redis.Pool{Dial: func() (redis.Conn, error) { return redis.Dial("tcp", addr) }}
	},
	"limited": func(addr string) redigo.Pool {
		return &redis.Pool{MaxIdle: 2, MaxActive: 2, Wait: true, Dial: func() (redis.Conn, error) { return redis.Dial("tcp", addr) }}
	},
}

func TestConformance(t *testing.T) {
	for _, kind := range []string{"limited", "another's connections"} {
		t.Run("batching/"+kind, func(t *testing.T) {
			t.Parallel()
			protocoltest.RunNetwork(t, protocoltest.NewServer(t).Addr(), func(t testing.TB, addr string) pool.Pool {
				p := kinds[kind](addr)
				t.Cleanup(func() { p.(io.Closer).Close() })
				return redigo.NewBatchingPool(p)
			})
		})
	}
	for kind, newPool := range kinds {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			protocoltest.RunNetwork(t, protocoltest.NewServer(t).Addr(), func(t testing.TB, addr string) pool.Pool {
				return opened(t, newPool(addr))
			})
		})
	}
}

// A *redis.Pool supports notifications if its connections support timeouts.
func TestListening(t *testing.T) {
	listening := func(newPool func(addr string) redigo.Pool) func(*testing.T) {
		return func(t *testing.T) {
			t.Parallel()
			dial := func(t testing.TB, addr string) pool.Pool { return opened(t, newPool(addr)) }
			protocoltest.RunListening(t, protocoltest.NewServer(t).Addr(), dial)
			protocoltest.RunNoNotifications(t, dial)
		}
	}
	for _, kind := range []string{"Dial", "DialContext", "handshake", "no idle connections", "another's pool"} {
		t.Run(kind, listening(kinds[kind]))
	}
	t.Run("one connection", listening(func(addr string) redigo.Pool {
		return &redis.Pool{MaxActive: 1, Wait: true, Dial: func() (redis.Conn, error) {
			return redis.Dial("tcp", addr, redis.DialReadTimeout(time.Second)) // this must not end the subscription
		}}
	}))
	addr := protocoltest.NewServer(t).Addr()
	type router struct {
		redigo.Pool
		other redigo.Pool
	}
	for kind, p := range map[string]pool.Pool{
		"another's connections": opened(t, kinds["another's connections"](addr)),
		"two pools":             redigo.NewPool(router{kinds["Dial"](addr), kinds["Dial"](addr)}),
	} {
		err := p.(protocol.Listener).Listen(t.Context(), "inbox", func() { t.Errorf("%s: up", kind) }, func(string) {})
		if !errors.Is(err, protocol.ErrNoNotifications) {
			t.Errorf("%s: got %v, want ErrNoNotifications", kind, err)
		}
	}
}

func TestNewPoolOfNil(t *testing.T) {
	var none *redis.Pool
	for _, p := range []redigo.Pool{nil, none} {
		if got := redigo.NewPool(p); got != nil {
			t.Errorf("got %v, want nil", got)
		}
	}
}

// Two nodes have the same ID if they use the same redis.Pool.
func TestID(t *testing.T) {
	p, q := &redis.Pool{}, &redis.Pool{}
	id := func(p *redis.Pool) any { return redigo.NewPool(p).(protocol.Identified).ID() }
	if id(p) != id(p) {
		t.Error("two nodes with the same pool have different IDs")
	}
	if id(p) == id(q) {
		t.Error("two nodes with different pools have the same ID")
	}
}

func TestCommandCount(t *testing.T) {
	protocoltest.RunCommands(t, func(t testing.TB, addr string) pool.Pool { return opened(t, kinds["Dial"](addr)) })
}

// If the dial function hangs and does not support contexts, calls still return in time. A Locker does not leave a
// goroutine behind for each call.
func TestDialHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		release, errLate := make(chan struct{}), errors.New("at last")
		var dials atomic.Int32
		locker := redlatch.New(opened(t, &redis.Pool{Dial: func() (redis.Conn, error) {
			dials.Add(1)
			<-release
			return nil, errLate
		}}))
		for range 1000 {
			ctx, cancel := context.WithTimeout(t.Context(), 100*time.Microsecond)
			err := locker.NewMutex("n", redlatch.WithNodeTimeout(time.Millisecond)).TryLock(ctx)
			cancel()
			if !errors.Is(err, context.DeadlineExceeded) {
				t.Fatalf("got %v, want context.DeadlineExceeded", err)
			}
		}
		if got := dials.Load(); got > 200 { // the first calls, and one for each node timeout
			t.Errorf("%d goroutines hang in the dial function, want at most 200", got)
		}
		close(release)
		synctest.Wait()
		if err := locker.NewMutex("n").TryLock(t.Context()); !errors.Is(err, errLate) {
			t.Errorf("after the dial function has returned: got %v, want its error", err)
		}
		time.Sleep(time.Hour)
	})
}

// lateContext is a context whose deadline has passed, but whose Err is still nil.
type lateContext struct{ context.Context }

func (lateContext) Deadline() (time.Time, bool) { return time.Now(), true }

// The dial function can time out a moment before the context is done.
func TestDialTimesOutBeforeTheContext(t *testing.T) {
	node := opened(t, &redis.Pool{DialContext: func(context.Context) (redis.Conn, error) { return nil, errors.New("i/o timeout") }})
	_, err := node.Ask(lateContext{context.Background()}, protocol.Request{Op: protocol.Check, Name: "n", Value: "v"})
	if !errors.Is(err, context.DeadlineExceeded) || !errors.Is(err, pool.ErrNotSent) {
		t.Errorf("got %v, want the context's error and ErrNotSent", err)
	}
}

// If the dial function returns a connection after the call has timed out, the connection is
// returned to the pool.
func TestLateConnectionIsReturned(t *testing.T) {
	s := protocoltest.NewServer(t)
	release := make(chan struct{})
	p := &redis.Pool{MaxIdle: 1, MaxActive: 1, Dial: func() (redis.Conn, error) {
		<-release
		return redis.Dial("tcp", s.Addr())
	}}
	node := opened(t, p)
	check := protocol.Request{Op: protocol.Check, Name: "n", Value: "v", Timeout: 20 * time.Millisecond}
	if _, err := node.Ask(context.Background(), check); !errors.Is(err, pool.ErrNoAnswer) || !errors.Is(err, pool.ErrNotSent) {
		t.Fatalf("got %v, want ErrNoAnswer and ErrNotSent", err)
	}
	close(release)
	for deadline := time.Now().Add(30 * time.Second); p.IdleCount() == 0; {
		if time.Now().After(deadline) {
			t.Fatalf("%d connections are in use, %d are idle", p.ActiveCount(), p.IdleCount())
		}
	}
	check.Timeout = 30 * time.Second
	if _, err := node.Ask(context.Background(), check); err != nil {
		t.Error(err)
	}
}

func TestConnectionRefused(t *testing.T) {
	node := opened(t, kinds["Dial"](protocoltest.UnusedAddr(t)))
	_, err := node.Ask(context.Background(), protocol.Request{Op: protocol.Check, Name: "n", Value: "v", Timeout: 30 * time.Second})
	var dial *net.OpError
	if !errors.Is(err, pool.ErrNotSent) || !errors.As(err, &dial) {
		t.Errorf("got %v, want the dial error and ErrNotSent", err)
	}
}

func TestClosedPool(t *testing.T) {
	p := kinds["Dial"](protocoltest.NewServer(t).Addr())
	node := redigo.NewPool(p)
	p.(*redis.Pool).Close()
	_, err := node.Ask(t.Context(), protocol.Request{Op: protocol.Check, Name: "n", Value: "v"})
	if !errors.Is(err, pool.ErrClientClosed) {
		t.Errorf("got %v, want ErrClientClosed", err)
	}
}

// If the server refuses a new connection, for example because of a wrong password, the error
// contains the server's reply.
func TestWrongPassword(t *testing.T) {
	server := protocoltest.NewServer(t)
	server.Answer("AUTH", "-WRONGPASS invalid username-password pair or user is disabled.")
	p := &redis.Pool{Dial: func() (redis.Conn, error) { return redis.Dial("tcp", server.Addr(), redis.DialPassword("wrong")) }}
	defer p.Close()
	_, err := redigo.NewPool(p).Ask(t.Context(), protocol.Request{Op: protocol.Check, Name: "n", Value: "v"})
	if _, permanent := protocol.Remedy(err); !permanent || !errors.Is(err, pool.ErrNotSent) {
		t.Errorf("got %v, want the server's error and ErrNotSent", err)
	}
}

func TestNegativeWaitJoinsBehindALaterClient(t *testing.T) {
	addr := protocoltest.NewServer(t).Addr()
	node := opened(t, &redis.Pool{Dial: func() (redis.Conn, error) { return redis.Dial("tcp", addr) }})
	for _, client := range []struct {
		value  string
		waited time.Duration
		place  int
	}{{"holder", 0, protocol.Joined}, {"a", -3 * time.Hour, 1}, {"b", 0, 1}, {"a", 0, 2}} {
		req := protocol.Request{Op: protocol.Acquire, Name: "k", Value: client.value, Expiry: time.Hour, Wait: true, Again: true, Waited: client.waited}
		if a, err := node.Ask(t.Context(), req); a.Place != client.place || err != nil {
			t.Errorf("%s: got %+v, %v, want the place %d", client.value, a, err, client.place)
		}
	}
}
