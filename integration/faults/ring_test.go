package faults

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
	goredis7 "github.com/go-redis/redis/v7"
	goredis8 "github.com/go-redis/redis/v8"
	original7 "github.com/go-redsync/redsync/v4/redis/goredis/v7"
	original8 "github.com/go-redsync/redsync/v4/redis/goredis/v8"
	original9 "github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/driver/role"
	"github.com/redlatch/redlatch/pool/goredis"
	"github.com/redlatch/redlatch/redsync"
	dropinredis "github.com/redlatch/redlatch/redsync/redis"
	dropin8 "github.com/redlatch/redlatch/redsync/redis/goredis/v8"
	dropin9 "github.com/redlatch/redlatch/redsync/redis/goredis/v9"
)

// A ringOfThree contains the servers a, b and c. A Ring gives up those that are in down, although they keep their data.
type ringOfThree struct {
	servers map[string]*miniredis.Miniredis
	addrs   map[string]string
	down    sync.Map   // has addresses as keys
	live    func() int // the method Len of the Ring
}

func newRingOfThree(t *testing.T) *ringOfThree {
	r := &ringOfThree{servers: make(map[string]*miniredis.Miniredis), addrs: make(map[string]string)}
	for _, name := range []string{"a", "b", "c"} {
		r.servers[name] = miniredis.RunT(t)
		r.addrs[name] = r.servers[name].Addr()
	}
	return r
}

// ping fails for a server that is down. Only pings do, so that a slow machine cannot make a Ring give up another server.
func (r *ringOfThree) ping(addr string) error {
	if _, down := r.down.Load(addr); down {
		return net.ErrClosed
	}
	return nil
}

// setDown returns when the Ring has given up the named servers, and no others.
func (r *ringOfThree) setDown(names ...string) {
	r.down.Clear()
	for _, name := range names {
		r.down.Store(r.addrs[name], true)
	}
	for tick := time.Tick(time.Millisecond); r.live() != len(r.addrs)-len(names); {
		<-tick
	}
}

func (r *ringOfThree) v9(t *testing.T, addrs map[string]string, shardHooks ...redis.Hook) *redis.Ring {
	ring := redis.NewRing(&redis.RingOptions{
		Addrs: addrs, ReadTimeout: time.Hour, HeartbeatFrequency: time.Millisecond,
		HeartbeatFn: func(_ context.Context, c *redis.Client) bool { return r.ping(c.Options().Addr) == nil },
		NewClient: func(o *redis.Options) *redis.Client {
			c := redis.NewClient(o)
			for _, hook := range shardHooks {
				c.AddHook(hook)
			}
			return c
		},
	})
	app.CloseAfter(t, ring)
	r.live = ring.Len
	return ring
}

type pingHook8 struct {
	goredis8.Hook
	ping func() error
}

func (h pingHook8) BeforeProcess(ctx context.Context, cmd goredis8.Cmder) (context.Context, error) {
	if cmd.Name() == "ping" {
		return ctx, h.ping()
	}
	return ctx, nil
}

func (pingHook8) AfterProcess(context.Context, goredis8.Cmder) error { return nil }

func (r *ringOfThree) v8(t *testing.T) *goredis8.Ring {
	ring := goredis8.NewRing(&goredis8.RingOptions{
		Addrs: r.addrs, ReadTimeout: time.Hour, HeartbeatFrequency: 5 * time.Millisecond,
		NewClient: func(_ string, o *goredis8.Options) *goredis8.Client {
			c := goredis8.NewClient(o)
			c.AddHook(pingHook8{ping: func() error { return r.ping(o.Addr) }})
			return c
		},
	})
	app.CloseAfter(t, ring)
	r.live = ring.Len
	return ring
}

// holding returns the names of the servers that have the key of a lock, with or without a prefix.
func (r *ringOfThree) holding(lock string) (names []string) {
	for name, s := range r.servers {
		if s.Exists(lock) || s.Exists("app:"+lock) {
			names = append(names, name)
		}
	}
	return names
}

// addPrefix is a hook that adds a prefix to the keys of a lock.
var addPrefix = beforeCommand(func(cmd redis.Cmder) {
	args, keys := cmd.Args(), []any(nil)
	switch cmd.Name() {
	case "set", "get", "pttl":
		keys = args[1:2]
	case "eval", "evalsha":
		keys = args[3 : 3+args[2].(int)]
	}
	for i, key := range keys {
		keys[i] = "app:" + strings.TrimPrefix(key.(string), "app:")
	}
})

type wrappedRing struct{ redis.UniversalClient }

var ringPools = map[string]func(*testing.T, *ringOfThree) dropinredis.Pool{
	"v9":       func(t *testing.T, r *ringOfThree) dropinredis.Pool { return dropin9.NewPool(r.v9(t, r.addrs)) },
	"batching": func(t *testing.T, r *ringOfThree) dropinredis.Pool { return dropin9.NewBatchingPool(r.v9(t, r.addrs)) },
	"wrapped": func(t *testing.T, r *ringOfThree) dropinredis.Pool {
		return dropin9.NewPool(wrappedRing{r.v9(t, r.addrs)})
	},
	"v8":            func(t *testing.T, r *ringOfThree) dropinredis.Pool { return dropin8.NewPool(r.v8(t)) },
	"v9 of redsync": func(t *testing.T, r *ringOfThree) dropinredis.Pool { return original9.NewPool(r.v9(t, r.addrs)) },
	"v8 of redsync": func(t *testing.T, r *ringOfThree) dropinredis.Pool { return original8.NewPool(r.v8(t)) },
	"prefix": func(t *testing.T, r *ringOfThree) dropinredis.Pool {
		ring := r.v9(t, r.addrs)
		ring.AddHook(addPrefix)
		return dropin9.NewPool(ring)
	},
	"prefix in a pool of redsync": func(t *testing.T, r *ringOfThree) dropinredis.Pool {
		ring := r.v9(t, r.addrs)
		ring.AddHook(addPrefix)
		return original9.NewPool(ring)
	},
	"prefix on each server": func(t *testing.T, r *ringOfThree) dropinredis.Pool {
		return dropin9.NewPool(r.v9(t, r.addrs, addPrefix))
	},
	"grown by SetAddrs": func(t *testing.T, r *ringOfThree) dropinredis.Pool {
		ring := r.v9(t, map[string]string{"a": r.addrs["a"]})
		defer ring.SetAddrs(r.addrs)
		return dropin9.NewPool(ring)
	},
	"shrunk by SetAddrs": func(t *testing.T, r *ringOfThree) dropinredis.Pool {
		ring := r.v9(t, map[string]string{"a": r.addrs["a"], "b": r.addrs["b"], "c": r.addrs["c"], "d": miniredis.RunT(t).Addr()})
		defer ring.SetAddrs(r.addrs)
		return dropin9.NewPool(ring)
	},
}

// patient keeps the speed of the machine from deciding a call. The servers of these tests are all new.
var patient = []redlatch.Option{redlatch.WithExpiry(time.Hour), redlatch.WithNodeTimeout(time.Minute), redlatch.WithRestartGuard(0)}

func TestRingFailsOnlyTheNamesThatItHasMoved(t *testing.T) {
	for kind, open := range ringPools {
		for _, down := range [][]string{{"b"}, {"a", "c"}} {
			t.Run(fmt.Sprint(kind, down), func(t *testing.T) {
				t.Parallel()
				r := newRingOfThree(t)
				rs := redsync.New(open(t, r))
				l := rs.Redlatch().With(patient[:2]...)
				holders, homes := make(map[string]*redlatch.Mutex), make(map[string]string)
				for i := range 8 {
					for _, name := range []string{fmt.Sprint("job", i), fmt.Sprintf("job{%d}", i), fmt.Sprintf("{}{%d}", i)} {
						holders[name] = l.NewMutex(name)
						app.Lock(t, holders[name])
						homes[name] = r.holding(name)[0]
					}
				}

				r.setDown(down...)
				for name, holder := range holders {
					moved := slices.Contains(down, homes[name])
					err := l.NewMutex(name).TryLock(t.Context())
					if err == nil || errors.Is(err, redlatch.ErrTaken) == moved || strings.Contains(err.Error(), "Ring") != moved {
						t.Errorf("%s (moved: %v): got %v from a rival", name, moved, err)
					}
					if rs.NewMutex(name, redsync.WithExpiry(time.Hour)).TryLock() == nil {
						t.Errorf("%s: got a second holder in the drop-in", name)
					}
					if err := holder.Extend(t.Context()); (err != nil) != moved || errors.Is(err, redlatch.ErrLost) {
						t.Errorf("%s (moved: %v): got %v from Extend", name, moved, err)
					}
					if got := r.holding(name); !slices.Equal(got, []string{homes[name]}) {
						t.Errorf("%s: got keys on %v, want one on %s", name, got, homes[name])
					}
				}

				r.setDown()
				for _, holder := range holders {
					app.Extend(t, holder)
					app.Unlock(t, holder)
				}
			})
		}
	}
}

// lockOnB returns a Ring, a Locker over that Ring, and the name of a lock whose home is the server b.
func lockOnB(t *testing.T, shardHooks ...redis.Hook) (*ringOfThree, *redlatch.Locker, string) {
	r := newRingOfThree(t)
	ring := r.v9(t, r.addrs, shardHooks...)
	for i := 0; ; i++ {
		name := fmt.Sprintf("{%d}", i)
		if shard, _ := ring.GetShardClientForKey(name); shard.Options().Addr == r.addrs["b"] {
			return r, redlatch.New(goredis.NewPool(ring)).With(patient...), name
		}
	}
}

func TestSubstituteInARingGivesNoAnswer(t *testing.T) {
	r, l, name := lockOnB(t)
	holder := l.NewMutex(name)
	app.Lock(t, holder)
	r.setDown("b")

	_, status := l.Status(t.Context(), name)
	_, list := app.Listed(t, l, "{a}")
	_, otherList := app.Listed(t, l, "{b}")
	for call, err := range map[string]error{
		"Status": status, "List": list, "List with another prefix": otherList,
		"Check":    l.Check(t.Context(), name).Err(),
		"a permit": l.NewMutex(name, redlatch.WithPermits(2)).TryLock(t.Context()),
		"a reader": l.Do(t.Context(), name, app.NoWork, redlatch.WithShared(), redlatch.WithNoWait()),
		"a token":  l.NewMutex(name, redlatch.WithFence()).TryLock(t.Context()),
		"Unlock":   holder.Unlock(t.Context()),
	} {
		if !strings.Contains(fmt.Sprint(err), "the Ring has given up") || errors.Is(err, redlatch.ErrLost) || errors.Is(err, redlatch.ErrConfig) {
			t.Errorf("%s: got %v, want the failure of a server", call, err)
		}
	}
	if got := append(r.servers["a"].Keys(), r.servers["c"].Keys()...); len(got) > 0 {
		t.Errorf("got the keys %v on substitutes, want none", got)
	}

	r.setDown()
	suite.Must(t, l.Close(suite.Context(t)))
	if got := r.holding(name); len(got) > 0 {
		t.Errorf("got keys on %v, want the release to reach the server that has returned", got)
	}
}

// An aroundAcquire is a hook that passes each acquire to a function.
type aroundAcquire struct {
	beforeCommand
	call func(send func() error) error
}

func (h *aroundAcquire) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		if !acquires(cmd) || h.call == nil {
			return next(ctx, cmd)
		}
		return h.call(func() error { return next(ctx, cmd) })
	}
}

func acquires(cmd redis.Cmder) bool {
	return cmd.Name() == "set" || driver.RoleOf(cmd.Args()) == role.Acquires
}

func TestRingRetriesAnAcquireOnASubstitute(t *testing.T) {
	for _, returns := range []bool{false, true} {
		t.Run(fmt.Sprint("the server returns: ", returns), func(t *testing.T) {
			hook := new(aroundAcquire)
			r, l, name := lockOnB(t, hook)
			for _, s := range r.servers { // without the script, a substitute would only reply NOSCRIPT
				client := redis.NewClient(&redis.Options{Addr: s.Addr(), ReadTimeout: time.Hour})
				app.CloseAfter(t, client)
				suite.Must(t, redlatch.New(goredis.NewPool(client)).With(patient...).NewMutex("another").TryLock(t.Context()))
			}
			r.servers["b"].Set(name, "the holder")
			r.servers["b"].SetTTL(name, time.Hour)
			var attempts atomic.Int32
			hook.call = func(send func() error) error {
				switch attempt := attempts.Add(1); {
				case attempt == 1: // go-redis retries after this error
					r.setDown("b")
					return io.EOF
				case attempt == 2 && returns:
					defer r.setDown()
				}
				return send()
			}
			if err := l.NewMutex(name).TryLock(t.Context()); err == nil || attempts.Load() < 2 {
				t.Errorf("got %v after %d attempts, want an error after a retry", err, attempts.Load())
			}
			for tick, ctx := time.Tick(time.Millisecond), suite.Context(t); !returns && len(r.holding(name)) > 1; <-tick {
				if ctx.Err() != nil {
					t.Fatal("got a key on a substitute, want it released")
				}
			}
		})
	}
}

func TestOldRingFailsAllNamesWhileAServerIsDown(t *testing.T) {
	r := newRingOfThree(t)
	ring := goredis7.NewRing(&goredis7.RingOptions{Addrs: r.addrs, ReadTimeout: time.Hour, HeartbeatFrequency: 5 * time.Millisecond})
	app.CloseAfter(t, ring)
	r.live = ring.Len
	l := redsync.New(original7.NewPool(ring)).Redlatch().With(patient...)
	app.Lock(t, l.NewMutex("job"))
	home := r.holding("job")[0]
	r.servers[home].Close()
	r.setDown(home)
	if err := l.NewMutex("job").TryLock(t.Context()); !strings.Contains(fmt.Sprint(err), "the Ring has given up") {
		t.Errorf("got %v, want the failure of a server", err)
	}
}
