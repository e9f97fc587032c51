package locking

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	goredis8 "github.com/go-redis/redis/v8"
	goredis9 "github.com/redis/go-redis/v9"
	"github.com/redis/rueidis/rueidiscompat"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/goredis"
	dropingoredis8 "github.com/redlatch/redlatch/redsync/redis/goredis/v8"
	dropinrueidis "github.com/redlatch/redlatch/redsync/redis/rueidis"
)

func wantListed(t *testing.T, l *redlatch.Locker, prefix string, want ...string) {
	t.Helper()
	if got, err := app.Listed(t, l, prefix); err != nil || !slices.Equal(got, want) {
		t.Errorf("List(%q): got %.100q and %v, want %.100q", prefix, got, err, want)
	}
}

func wantStatusText(t *testing.T, l *redlatch.Locker, name, want string) {
	t.Helper()
	if s, err := l.Status(suite.Context(t), name); err != nil || app.StatusText(s) != name+" "+want {
		t.Errorf("Status: got %.200s and %v, want %.200s", app.StatusText(s), err, want)
	}
}

func TestStatusWithEachDriver(t *testing.T) {
	suite.OnEachImage(t, func(t *testing.T, g *servers.Group) {
		s := g.Nodes(t, 1)[0]
		holder := app.ClosingLocker(t, app.Locker(t, []*servers.Server{s})).With(app.LongTimeout, redlatch.WithOwner("10.0.0.7:80"), redlatch.WithFence())
		long := strings.Repeat("\x00\xff/", 2000)
		app.Lock(t, holder.NewMutex("app:long", redlatch.WithOwner(long)))
		suite.Must(t, holder.Do(suite.Context(t), "app:done", func(context.Context) error { return nil }, redlatch.WithOwner(long), redlatch.WithMinHold(time.Hour)))
		for name, queue := range map[string]string{"app:a": "app:a:redlatch:{app:a}:queue", "app:{b}": "app:{b}:redlatch:queue"} {
			app.Lock(t, holder.NewMutex(name))
			admin.Do(t, s, "ZADD", queue, 1, " x", 2, " y")
		}
		admin.Do(t, s, "SET", "app:empty", "")
		admin.Do(t, s, "SET", "app:forever", "data/AAAAAAAAAAAAAAAAAAAAAAA=")
		admin.Do(t, s, "SETRANGE", "app:huge", 20<<20, "=")
		admin.Do(t, s, "HSET", "app:hash", "a", "b")
		const glob = `[a]*?\`
		admin.Do(t, s, "MSET", glob+"1", "v", "a1", "v", `[a]xy\1`, "v")
		want := [][2]string{
			{"app:a", `held "10.0.0.7:80" 2`}, {"app:done", `retained "" 0`}, {"app:empty", `held "" 0`}, {"app:forever", `held "" 0`},
			{"app:huge", `held "" 0`}, {"app:long", fmt.Sprintf("held %q 0", long)}, {"app:{b}", `held "10.0.0.7:80" 2`},
		}
		for name, newPool := range app.Drivers {
			t.Run(name, func(t *testing.T) {
				p := newPool(t, s.Addr())
				l := app.ClosingLocker(t, redlatch.New(p)).With(app.LongTimeout)
				var all []string
				for _, lock := range want {
					wantStatusText(t, l, lock[0], lock[1])
					all = append(all, lock[0]+" "+lock[1])
				}
				wantStatusText(t, l, "app:free", `free "" 0`)
				wantListed(t, l, "app:", all...)
				wantListed(t, l, glob, glob+`1 held "" 0`)
				if _, err := l.Status(suite.Context(t), "app:hash"); err == nil || !strings.Contains(err.Error(), "holds other data") {
					t.Errorf("a hash: got %v, want advice", err)
				}
				e, err := p.(protocol.Reader).Read(suite.Context(t), protocol.Request{Op: protocol.Check, Name: "app:huge", Value: "v"})
				if err != nil || len(e.Value) > 128 || e.TTL != protocol.NoExpiry {
					t.Errorf("a huge value: got %d bytes, the TTL %v and %v", len(e.Value), e.TTL, err)
				}
			})
		}
	})
}

func TestStatusWhileAServerIsKilled(t *testing.T) {
	suite.OnNodesOf(t, suite.OldestAndNewest, []int{3}, func(t *testing.T, nodes []*servers.Server) {
		const many = 5000 // several pages
		m := app.Locker(t, nodes).NewMutex("leader", app.MediumTimeout, redlatch.WithOwner("a"))
		app.LockOnAll(t, m, nodes)
		var lockers []*redlatch.Locker
		for _, newPool := range app.Drivers {
			lockers = append(lockers, redlatch.New(newPool(t, nodes[0].Addr()), newPool(t, nodes[1].Addr()), newPool(t, nodes[2].Addr())))
		}
		for _, s := range nodes {
			admin.Do(t, s, "EVAL", "for i = 1, ARGV[1] do redis.call('SET', 'many:' .. i, string.rep(i, 100)) end", 0, many)
		}
		suite.Must(t, nodes[0].Kill())
		for _, l := range lockers {
			wantStatusText(t, l, "leader", `held "a" 0`)
			if got, err := app.Listed(t, l, "many:"); err != nil || len(got) != many || got[0] != `many:1 held "" 0` {
				t.Errorf("got %d locks and %v, want %d", len(got), err, many)
			}
		}
		var states []redlatch.State
		for s, err := range lockers[0].Watch(suite.Context(t), "leader") {
			suite.Must(t, err)
			if states = append(states, s.State); s.State == redlatch.StateHeld {
				app.Unlock(t, m)
			} else if s.State == redlatch.StateFree {
				break
			}
		}
		if len(states) < 2 || states[0] != redlatch.StateHeld || states[len(states)-1] != redlatch.StateFree {
			t.Errorf("Watch: got %v, want held and then free", states)
		}
	})
}

// A keyHook is a hook of go-redis that changes the keys of SET and of scripts.
type keyHook func(string) string

func (keyHook) DialHook(next goredis9.DialHook) goredis9.DialHook { return next }

func (keyHook) ProcessPipelineHook(next goredis9.ProcessPipelineHook) goredis9.ProcessPipelineHook {
	return next
}

func (change keyHook) ProcessHook(next goredis9.ProcessHook) goredis9.ProcessHook {
	return func(ctx context.Context, cmd goredis9.Cmder) error {
		var keys []any
		switch args := cmd.Args(); cmd.Name() {
		case "set":
			keys = args[1:2]
		case "eval", "evalsha":
			keys = args[3 : 3+args[2].(int)]
		}
		for i, key := range keys {
			keys[i] = change(key.(string))
		}
		return next(ctx, cmd)
	}
}

func hookedPool(t *testing.T, c goredis9.UniversalClient, change keyHook) pool.Pool {
	app.CloseAfter(t, c)
	c.AddHook(change)
	return goredis.NewPool(c)
}

func addAppPrefix(key string) string { return "app:" + key }

func TestListWithHooks(t *testing.T) {
	suite.OnNodesOf(t, suite.OldestAndNewest, []int{1}, func(t *testing.T, nodes []*servers.Server) {
		hooked := func(change keyHook) *redlatch.Locker {
			return redlatch.New(hookedPool(t, goredis9.NewClient(&goredis9.Options{Addr: nodes[0].Addr()}), change)).With(app.LongTimeout)
		}
		admin.Do(t, nodes[0], "SET", "other", "v")
		l := hooked(addAppPrefix)
		wantListed(t, l, "", app.LockMany(t, l.With(redlatch.WithFence()), "job")...)
		l = hooked(func(key string) string { return key + ":suffix" })
		app.LockMany(t, l, "job")
		wantStatusText(t, l, "job10", `held "a" 0`)
		if _, err := app.Listed(t, l, ""); !errors.Is(err, redlatch.ErrConfig) {
			t.Errorf("a hook that adds a suffix: got %v, want ErrConfig", err)
		}
	})
}

func TestListOnACluster(t *testing.T) {
	suite.OnEachImage(t, func(t *testing.T, g *servers.Group) {
		nodes := g.Cluster(t, 3)
		newClient := func() goredis9.UniversalClient {
			return goredis9.NewClusterClient(&goredis9.ClusterOptions{Addrs: []string{nodes[0].Addr()}})
		}
		all := map[string]pool.Pool{
			"go-redis": hookedPool(t, newClient(), func(key string) string { return key }),
			"hook":     hookedPool(t, newClient(), addAppPrefix),
			"rueidis":  app.Drivers["rueidis"](t, nodes[0].Addr()),
			"valkey":   app.Drivers["valkey-go"](t, nodes[0].Addr()),
			"wrapper":  app.NodeOf(dropinrueidis.NewPool(prefixingAdapter{rueidiscompat.NewAdapter(app.RueidisOf(t, nodes[0].Addr()))})),
		}
		if nodes[0].Redis60() {
			c := goredis8.NewClusterClient(&goredis8.ClusterOptions{Addrs: []string{nodes[0].Addr()}})
			app.CloseAfter(t, c)
			all["v8"] = app.NodeOf(dropingoredis8.NewPool(c))
		}
		for name, p := range all {
			l := app.ClosingLocker(t, redlatch.New(p)).With(app.LongTimeout)
			wantListed(t, l, name, app.LockMany(t, l, name)...)
			wantStatusText(t, l, name+"10", `held "a" 0`)
		}
		for _, s := range nodes {
			if _, err := app.Listed(t, app.Locker(t, []*servers.Server{s}), ""); !errors.Is(err, redlatch.ErrConfig) {
				t.Errorf("a client for one server: got %v, want ErrConfig", err)
			}
		}
	})
}

// A dead replica does not matter to List, but a dead master does.
func TestListOnAClusterWithDeadServers(t *testing.T) {
	suite.SkipIfShort(t)
	suite.OnImages(t, suite.OldestAndNewest, func(t *testing.T, g *servers.Group) {
		var nodes []*servers.Server
		for range 3 {
			nodes = append(nodes, g.Local(t, servers.Local{Cluster: true}))
		}
		suite.Must(t, servers.FormCluster(nodes[:2], nodes[2]))
		admin.SetUserInGuide(t, nodes...)
		for _, s := range nodes {
			admin.SetUser(t, s, "locks", "+scan")
		}
		users := clusterUsers(t, nodes)
		want := app.LockMany(t, users[0].locker, "nightly-")
		suite.Must(t, nodes[2].Kill())
		for _, u := range users {
			wantListed(t, u.locker, "nightly-", want...)
		}
		suite.Must(t, nodes[1].Kill())
		for _, u := range users {
			if got, err := app.Listed(t, u.locker, "nightly-"); !errors.Is(err, redlatch.ErrNoQuorum) || len(got) > 0 {
				t.Errorf("%s: got %d locks and %v, want only ErrNoQuorum", u.library, len(got), err)
			}
		}
	})
}

func TestListOnARing(t *testing.T) {
	suite.OnNodesOf(t, suite.OldestAndNewest, []int{2}, func(t *testing.T, nodes []*servers.Server) {
		ring := goredis9.NewRing(&goredis9.RingOptions{Addrs: map[string]string{"a": nodes[0].Addr(), "b": nodes[1].Addr()}})
		l := app.ClosingLocker(t, redlatch.New(hookedPool(t, ring, addAppPrefix))).With(app.LongTimeout)
		wantListed(t, l, "", app.LockMany(t, l, "job")...)
	})
}

func TestListNeedsThePermissionToScan(t *testing.T) {
	suite.OnNodes(t, []int{1}, func(t *testing.T, nodes []*servers.Server) {
		admin.SetUserInGuide(t, nodes...)
		l := app.UserLocker(t, nodes[0], "locks").With(app.LongTimeout)
		want := app.LockMany(t, l, "nightly-")
		wantStatusText(t, l, "nightly-10", `held "a" 0`)
		wantAdvice := func(prefix string) {
			t.Helper()
			if _, err := app.Listed(t, l, prefix); !errors.Is(err, redlatch.ErrConfig) || !strings.Contains(err.Error(), "+scan") {
				t.Errorf("List(%q): got %v, want ErrConfig with advice", prefix, err)
			}
		}
		wantAdvice("nightly-")
		admin.SetUser(t, nodes[0], "locks", "+scan")
		wantListed(t, l, "nightly-", want...)
		wantAdvice("")
	})
}

func TestReplicaReportsNoStatus(t *testing.T) {
	suite.OnEachImage(t, func(t *testing.T, g *servers.Group) {
		nodes := g.Spare(t, 2)
		suite.Must(t, nodes[1].Follow(nodes[0]))
		l := app.Locker(t, nodes[1:]).With(app.LongTimeout)
		_, statusErr := l.Status(suite.Context(t), "lock")
		_, listErr := app.Listed(t, l, "")
		for _, err := range []error{statusErr, listErr} {
			if !errors.Is(err, redlatch.ErrNoQuorum) || !strings.Contains(err.Error(), "READONLY") {
				t.Errorf("got %v, want ErrNoQuorum because of READONLY", err)
			}
		}
	})
}
