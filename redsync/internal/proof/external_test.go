package proof_test

//lint:file-ignore SA1019 Valid is deprecated as in redsync, and must keep working.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-redsync/redsync/v4/redis/redigo"
	client "github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool/memory"
	"github.com/redlatch/redlatch/redsync"
	"github.com/redlatch/redlatch/redsync/redis"
)

// An externalPool implements the pool interface of redsync, but not pool.Pool. It is backed by an in-memory node.
type externalPool struct {
	node *memory.Node

	mu            sync.Mutex
	sent          []string      // guarded by mu
	lose          int           // number of replies that are lost because the connection breaks; guarded by mu
	repeat        int           // number of commands to send twice; guarded by mu
	refuse        error         // the error of Get, or nil; guarded by mu
	hang          chan struct{} // if not nil, every command waits until this channel is closed; guarded by mu
	open          int           // number of connections in use; guarded by mu
	ignoreContext bool          // commands ignore the context; guarded by mu
	special       string        // the error reply to all commands, or ""; guarded by mu
}

// A wrapper is a pool of an unknown type. Its client can be nil.
type wrapper struct{ client redis.Pool }

func (w *wrapper) Get(ctx context.Context) (redis.Conn, error) {
	if w.client == nil {
		return nil, errors.New("not connected yet")
	}
	return w.client.Get(ctx)
}

func (p *externalPool) Get(ctx context.Context) (redis.Conn, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.refuse != nil {
		return nil, p.refuse
	}
	p.open++
	return &externalConn{p, ctx}, nil
}

type externalConn struct {
	pool *externalPool
	ctx  context.Context
}

func (c *externalConn) ask(op protocol.Op, key, value string, expiry time.Duration) (protocol.Answer, error) {
	p := c.pool
	p.mu.Lock()
	p.sent = append(p.sent, fmt.Sprint(op))
	hang, ignoreContext, special := p.hang, p.ignoreContext, p.special
	lose, repeat := p.lose > 0, p.repeat > 0
	p.lose, p.repeat = max(0, p.lose-1), max(0, p.repeat-1)
	p.mu.Unlock()
	if hang != nil {
		if ignoreContext {
			<-hang
		} else {
			select {
			case <-hang:
			case <-c.ctx.Done():
				return protocol.Answer{}, c.ctx.Err()
			}
		}
	}
	if special != "" {
		return protocol.Answer{}, errors.New(special)
	}
	req := protocol.Request{Op: op, Name: key, Value: value, Expiry: expiry, Explain: true}
	a, err := p.node.Ask(context.Background(), req)
	if repeat {
		a, err = p.node.Ask(context.Background(), req)
	}
	if lose {
		return protocol.Answer{}, io.EOF
	}
	return a, err
}

func (c *externalConn) Get(key string) (string, error) {
	if _, err := c.ask(protocol.Check, key, "any", 0); err != nil {
		return "", err
	}
	return c.pool.node.Keys()[key], nil
}

func (c *externalConn) PTTL(key string) (time.Duration, error) {
	a, err := c.ask(protocol.Check, key, "any", 0)
	switch {
	case err != nil:
		return 0, err
	case a.State == protocol.Absent:
		return -2, nil
	}
	return a.TTL, nil
}

func (c *externalConn) SetNX(key, value string, expiry time.Duration) (bool, error) {
	a, err := c.ask(protocol.Acquire, key, value, expiry)
	return a.State == protocol.Yes, err
}

var numbers = map[protocol.State]int64{protocol.Yes: 1, protocol.Other: 0, protocol.Absent: -1}

func (c *externalConn) Eval(script *redis.Script, keysAndArgs ...any) (any, error) {
	key, value := keysAndArgs[0].(string), keysAndArgs[1].(string)
	for name, s := range protocol.Scripts() {
		if s.Hash != script.Hash || s.Text != script.Src || script.KeyCount != 1 {
			continue
		}
		switch name {
		case "release":
			a, err := c.ask(protocol.Release, key, value, 0)
			return numbers[a.State], err
		case "extend":
			a, err := c.ask(protocol.Extend, key, value, time.Duration(keysAndArgs[2].(int))*time.Millisecond)
			return numbers[a.State], err
		}
	}
	return nil, errors.New("ERR an unknown script")
}

func (c *externalConn) Close() error {
	c.pool.mu.Lock()
	defer c.pool.mu.Unlock()
	c.pool.open--
	return nil
}

func (c *externalConn) Set(string, string) (bool, error) { panic("not used") }
func (c *externalConn) ScriptLoad(*redis.Script) error   { panic("not used") }

// change calls f with mu held, so that f can change which faults the pool simulates.
func (p *externalPool) change(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f()
}

// inExternalWorld runs f in a test environment whose nodes use pools of an unknown type.
func inExternalWorld(t *testing.T, n int, f func(w *world, pools []*externalPool)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := &world{T: t}
		var pools []*externalPool
		var given []redis.Pool
		for range n {
			p := &externalPool{node: memory.New()}
			w.nodes, pools, given = append(w.nodes, p.node), append(pools, p), append(given, &wrapper{p})
		}
		w.rs = redsync.New(given...)
		f(w, pools)
		for i, p := range pools {
			p.change(func() {
				if p.hang != nil {
					close(p.hang)
					p.hang = nil
				}
			})
			synctest.Wait()
			time.Sleep(time.Hour) // let all goroutines finish, or synctest panics
			p.change(func() {
				if p.open != 0 {
					t.Errorf("%d connections of node %d are still in use", p.open, i)
				}
			})
		}
	})
}

func TestExternalPools(t *testing.T) {
	for _, n := range []int{1, 3} {
		inExternalWorld(t, n, func(w *world, pools []*externalPool) {
			m := w.lock()
			w.wantTrue(m.Extend())
			w.wantTrue(m.Valid())
			err := w.rs.NewMutex(name, redsync.WithTries(2)).Lock()
			if taken := (*redsync.ErrTaken)(nil); !errors.As(err, &taken) {
				w.Errorf("got %v, want ErrTaken", err)
			}
			w.wantTrue(m.Unlock())
			synctest.Wait()
			for i, node := range w.nodes {
				if len(node.Keys()) > 0 {
					w.Errorf("node %d has the keys %v, want none", i, node.Keys())
				}
			}
		})
	}
}

// If the server has closed the connection, the node uses another connection.
func TestExternalConnectionClosed(t *testing.T) {
	for _, n := range []int{1, 3} {
		inExternalWorld(t, n, func(w *world, pools []*externalPool) {
			lose := func(times int) {
				for _, p := range pools {
					p.change(func() { p.lose = times })
				}
			}
			m := w.rs.NewMutex(name)
			for what, call := range map[string]func() error{"Lock": m.Lock, "TryLock": m.TryLock} {
				lose(3)
				if err := call(); err != nil {
					w.Errorf("%s: %v", what, err)
				}
				lose(3)
				w.wantTrue(m.Extend())
				lose(3)
				w.wantTrue(m.Unlock())
				synctest.Wait()
			}
			for i, node := range w.nodes {
				if len(node.Keys()) > 0 {
					w.Errorf("node %d has the keys %v, want none", i, node.Keys())
				}
			}
		})
	}
}

// If the server closes each new connection, only the first request is repeated.
func TestExternalPoolWithAFullServer(t *testing.T) {
	inExternalWorld(t, 1, func(w *world, pools []*externalPool) {
		p := pools[0]
		p.change(func() { p.lose = 1 << 20 })
		const calls = 20
		for range calls {
			if w.rs.NewMutex(name).TryLock() == nil {
				w.Error("got the lock")
			}
		}
		p.change(func() {
			p.lose = 0
			acquires := strings.Count(strings.Join(p.sent, " "), protocol.Acquire.String())
			if want := calls + 17; acquires != want {
				w.Errorf("got %d acquires, want %d", acquires, want)
			}
		})
	})
}

// Some client libraries, such as go-redis, send a SET NX again if its reply is lost. The second SET NX then fails,
// because the first one has set the key. Lock must still succeed.
func TestExternalClientSendsAgain(t *testing.T) {
	inExternalWorld(t, 1, func(w *world, pools []*externalPool) {
		for _, tries := range []int{1, 2} {
			pools[0].change(func() { pools[0].repeat = 1 })
			m := w.rs.NewMutex(name, redsync.WithTries(tries))
			if err := m.Lock(); err != nil {
				w.Errorf("%d tries: %v", tries, err)
			}
			w.wantTrue(m.Unlock())
		}

		w.take(0)
		m := w.rs.NewMutex(name, redsync.WithRetryDelayFunc(func(int) time.Duration {
			pools[0].node.Clear()
			pools[0].change(func() { pools[0].repeat = 1 })
			return 0
		}))
		if err := m.Lock(); err != nil {
			w.Errorf("second try: %v", err)
		}
		w.wantTrue(m.Unlock())
	})
}

// Lock returns ErrTaken if another client holds the lock with the same value, no matter how long ago that client
// acquired it.
func TestExternalPoolSameValue(t *testing.T) {
	for _, pause := range []time.Duration{0, time.Second} {
		inExternalWorld(t, 1, func(w *world, _ []*externalPool) {
			m := w.lock(constant)
			time.Sleep(pause)
			w.wantShape(w.rs.NewMutex(name, constant).TryLock(), "taken[0]")
			w.wantShape(w.rs.NewMutex(name, constant, redsync.WithTries(2)).Lock(), "taken[0]")
			w.wantTrue(m.Unlock())
		})
	}
}

var constant = redsync.WithGenValueFunc(func() (string, error) { return "constant", nil })

// If the connection breaks, and other clients might use the same value, the node cannot find out which client has set
// the key. The attempt therefore fails, and releases the key.
func TestExternalPoolSameValueOnABrokenConnection(t *testing.T) {
	inExternalWorld(t, 1, func(w *world, pools []*externalPool) {
		pools[0].change(func() { pools[0].lose = 1 })
		err := w.rs.NewMutex(name, constant).TryLock()
		if err == nil || errors.Is(err, io.EOF) {
			w.Errorf("got %v, want an error other than EOF", err)
		}
		time.Sleep(time.Second)
		if keys := w.nodes[0].Keys(); len(keys) > 0 {
			w.Errorf("the node has the keys %v, want none", keys)
		}
		m := w.rs.NewMutex(name, constant)
		pools[0].change(func() { pools[0].lose = 1 })
		if err := m.Lock(); err != nil { // the second try
			w.Error(err)
		}
		w.wantTrue(m.Unlock())
	})
}

// The client repeats the SET NX after its read timeout, and reports only that the key exists.
func TestExternalPoolRepeatsAGeneratedValueInAStall(t *testing.T) {
	inExternalWorld(t, 1, func(w *world, pools []*externalPool) {
		stall := make(chan struct{})
		pools[0].change(func() { pools[0].repeat, pools[0].hang = 1, stall })
		time.AfterFunc(3*time.Second, func() {
			pools[0].change(func() { pools[0].hang = nil })
			close(stall)
		})
		err := w.rs.NewMutex(name, constant).TryLock()
		if keys := w.nodes[0].Keys(); err == nil || len(keys) > 0 {
			w.Errorf("got %v and the keys %v, want an error and no key", err, keys)
		}
	})
}

// If a release finds no key, Unlock returns ErrLockAlreadyExpired.
func TestExternalPoolUnlockOfALostLock(t *testing.T) {
	inExternalWorld(t, 1, func(w *world, pools []*externalPool) {
		m := w.lock()
		pools[0].node.Clear()
		ok, err := m.Unlock()
		if ok || !errors.Is(err, redsync.ErrLockAlreadyExpired) {
			w.Errorf("got %v, %v, want ErrLockAlreadyExpired", ok, err)
		}
	})
}

func TestExternalPoolErrors(t *testing.T) {
	inExternalWorld(t, 1, func(w *world, pools []*externalPool) {
		refusal := errors.New("connection refused")
		pools[0].change(func() { pools[0].refuse = refusal })
		w.wantShape(w.rs.NewMutex(name).TryLock(), "node 0: connection refused")
		pools[0].change(func() { pools[0].refuse = nil })
		time.Sleep(10 * time.Second)
		pools[0].change(func() {
			if len(pools[0].sent) > 0 {
				w.Errorf("got the requests %v after a failed connection, want none", pools[0].sent)
			}
			pools[0].special = "LOADING Redis is loading the dataset in memory"
		})
		w.wantShape(w.rs.NewMutex(name).TryLock(), "node 0: LOADING Redis is loading the dataset in memory")
		pools[0].change(func() { pools[0].sent, pools[0].special = nil, "" })
		time.Sleep(10 * time.Second)
		pools[0].change(func() {
			if got := pools[0].sent; len(got) != 1 || got[0] != "release" {
				w.Errorf("got the requests %v after a rejected acquire, want one release", got)
			}
			pools[0].special = "WRONGTYPE a list"
		})
		w.wantShape(w.rs.NewMutex(name).TryLock(), "taken[0]")
	})
}

// If a node hangs, calls return in time, even if the client library ignores contexts. If the node grants the lock after
// the call has returned, the client releases that lock.
func TestExternalNodeHangs(t *testing.T) {
	for _, ignoreContext := range []bool{false, true} {
		t.Run(fmt.Sprint("ignoreContext=", ignoreContext), func(t *testing.T) {
			inExternalWorld(t, 3, func(w *world, pools []*externalPool) {
				m := w.lock()
				synctest.Wait()
				pools[1].change(func() { pools[1].hang, pools[1].ignoreContext = make(chan struct{}), ignoreContext })
				start := time.Now()
				for range 500 {
					w.wantTrue(m.Extend())
					w.wantTrue(m.Unlock())
					if err := m.Lock(); err != nil {
						w.Fatal(err)
					}
				}
				w.wantTrue(m.Unlock())
				if took := time.Since(start); took > 100*time.Millisecond {
					w.Errorf("500 rounds took %v, want at most 100ms", took)
				}
				pools[1].change(func() {
					close(pools[1].hang)
					pools[1].hang = nil
				})
				time.Sleep(2 * time.Second)
				if keys := w.nodes[1].Keys(); len(keys) > 0 {
					w.Errorf("the node that hung has the keys %v, want none", keys)
				}
			})
			inExternalWorld(t, 1, func(w *world, pools []*externalPool) {
				pools[0].change(func() { pools[0].hang, pools[0].ignoreContext = make(chan struct{}), ignoreContext })
				start := time.Now()
				ctx, cancel := context.WithTimeout(context.Background(), 300*time.Millisecond)
				defer cancel()
				if err := w.rs.NewMutex(name).LockContext(ctx); err != redsync.ErrFailed || !errors.Is(err, context.DeadlineExceeded) {
					w.Errorf("got %v, want ErrFailed and DeadlineExceeded", err)
				}
				if got := time.Since(start); got != 320*time.Millisecond {
					w.Errorf("Lock took %v, want 300ms and 20ms for the cleanup", got)
				}
				if _, err := w.rs.NewMutex(name, redsync.WithValue("v")).Unlock(); !errors.Is(err, context.DeadlineExceeded) {
					w.Errorf("Unlock: got %v, want DeadlineExceeded", err)
				}
				pools[0].change(func() {
					close(pools[0].hang)
					pools[0].hang = nil
				})
				time.Sleep(2 * time.Second)
				if keys := w.nodes[0].Keys(); len(keys) > 0 {
					w.Errorf("the node that hung has the keys %v, want none", keys)
				}
			})
		})
	}
}

// If the pool returns a nil connection, the call returns an error.
func TestExternalPoolWithoutConnections(t *testing.T) {
	rs := redsync.New(noConnections{})
	err := rs.NewMutex(name).TryLock()
	var failure *redsync.RedisError
	if !errors.As(err, &failure) || errors.Is(err, redlatch.ErrConfig) {
		t.Errorf("got %v, want a RedisError", err)
	}
}

type noConnections struct{}

func (noConnections) Get(context.Context) (redis.Conn, error) { return nil, nil }

// A mapPool is a pool that uses a map instead of Redis. It recognizes a script by the number of its arguments. Its
// replies do not distinguish a key of another client from a missing key.
type mapPool map[string]string

func (p mapPool) Get(context.Context) (redis.Conn, error) { return mapConn(p), nil }

type mapConn map[string]string

func (c mapConn) Get(name string) (string, error) { return c[name], nil }

func (c mapConn) Set(name, value string) (bool, error) {
	c[name] = value
	return true, nil
}

func (c mapConn) SetNX(name, value string, _ time.Duration) (bool, error) {
	if c[name] != "" {
		return false, nil
	}
	return c.Set(name, value)
}

func (c mapConn) Eval(_ *redis.Script, keysAndArgs ...any) (any, error) {
	name, value := keysAndArgs[0].(string), keysAndArgs[1].(string)
	switch isMine := c[name] == value; {
	case !isMine:
		return int64(0), nil
	case len(keysAndArgs) == 2:
		delete(c, name)
	}
	return true, nil // any reply other than 0 means success
}

func (c mapConn) PTTL(name string) (time.Duration, error) {
	if c[name] == "" {
		return -2 * time.Millisecond, nil
	}
	return -1, nil
}

func (c mapConn) ScriptLoad(*redis.Script) error { return nil }
func (c mapConn) Close() error                   { return nil }

func TestExternalPoolOverAMap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{T: t, rs: redsync.New(make(mapPool))}
		m := w.lock()
		w.wantShape(w.rs.NewMutex(name, redsync.WithTries(3)).Lock(), "taken[0]")
		w.wantTrue(m.Valid())
		w.wantTrue(m.Extend())
		calls := map[string]func(*redsync.Mutex) (bool, error){
			"Valid": (*redsync.Mutex).Valid, "Extend": (*redsync.Mutex).Extend, "Unlock": (*redsync.Mutex).Unlock,
		}
		for what, call := range calls {
			ok, err := call(w.rs.NewMutex(name, redsync.WithValue("another")))
			if ok {
				t.Errorf("%s for the lock of another client: got true, want false", what)
			}
			w.wantShape(err, "taken[0]")
		}
		w.wantTrue(m.Unlock())
		for what, call := range calls {
			if ok, err := call(w.rs.NewMutex(name, redsync.WithValue("another"))); ok || !errors.Is(err, redsync.ErrLockAlreadyExpired) {
				t.Errorf("%s without a lock: got %v, %v, want ErrLockAlreadyExpired", what, ok, err)
			}
		}
	})
}

// A zeroConn replies 0 to every script.
type zeroConn struct{ mapConn }

func (zeroConn) Eval(*redis.Script, ...any) (any, error) { return int64(0), nil }

type zeroPool struct{ mapPool }

func (p zeroPool) Get(context.Context) (redis.Conn, error) { return zeroConn{mapConn(p.mapPool)}, nil }

// If the script replies 0, Extend fails, even if the key holds the right value afterwards.
func TestExternalScriptRepliesNo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{T: t, rs: redsync.New(zeroPool{make(mapPool)})}
		ok, err := w.lock().Extend()
		if ok {
			t.Error("got true, want false")
		}
		w.wantShape(err, "taken[0]")
	})
}

// If the client library never sends a command twice, a failed TryLock sends the same commands as redsync.
func TestExternalPoolSendsOneCommand(t *testing.T) {
	s := protocoltest.NewServer(t)
	p := &client.Pool{Dial: func() (client.Conn, error) { return client.Dial("tcp", s.Addr()) }}
	t.Cleanup(func() { p.Close() })
	rs := redsync.New(redigo.NewPool(p))
	if err := rs.NewMutex(name).Lock(); err != nil {
		t.Fatal(err)
	}
	if err := rs.NewMutex(name).TryLock(); err == nil {
		t.Error("two clients hold the lock")
	}
	if s.Count("EVALSHA") != 2 || s.Count("GET") != 0 {
		t.Errorf("got %d EVALSHA and %d GET, want 2 and 0", s.Count("EVALSHA"), s.Count("GET"))
	}
}

// A node whose pool implements only redsync's interface does not grant locks with WithFence or WithRestartGuard. It
// still grants other locks.
func TestExternalPoolWithoutFenceOrGuard(t *testing.T) {
	inExternalWorld(t, 1, func(w *world, pools []*externalPool) {
		for what, option := range map[string]redlatch.Option{
			"fence": redlatch.WithFence(), "guard": redlatch.WithRestartGuard(time.Minute),
		} {
			err := w.rs.NewMutex(name, redsync.WithTries(1), redsync.WithRedlatch(option)).Lock()
			if err == nil || !strings.Contains(err.Error(), "neither fencing tokens nor the restart guard") {
				t.Errorf("%s: got %v, want an error with the reason", what, err)
			}
		}
		if keys := pools[0].node.Keys(); len(keys) > 0 {
			t.Errorf("got the keys %q, want none", keys)
		}
		w.wantTrue(w.lock().Unlock())
	})
}
