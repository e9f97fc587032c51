package integration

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
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/goredis"
	dropingoredis8 "github.com/redlatch/redlatch/redsync/redis/goredis/v8"
	dropinrueidis "github.com/redlatch/redlatch/redsync/redis/rueidis"
)

// statusText returns all fields of s but the TTL.
func statusText(s redlatch.Status) string {
	return fmt.Sprintf("%s %s %q %d", s.Name, s.State, s.Owner, s.Waiting)
}

// listed returns the text of each lock that List yields, and the error.
func listed(t *testing.T, l *redlatch.Locker, prefix string) (locks []string, _ error) {
	for s, err := range l.List(testContext(t), prefix) {
		if err != nil {
			return locks, err
		}
		locks = append(locks, statusText(s))
	}
	return locks, nil
}

func wantListed(t *testing.T, l *redlatch.Locker, prefix string, want ...string) {
	t.Helper()
	if got, err := listed(t, l, prefix); err != nil || !slices.Equal(got, want) {
		t.Errorf("List(%q): got %.100q and %v, want %.100q", prefix, got, err, want)
	}
}

func wantStatusText(t *testing.T, l *redlatch.Locker, name, want string) {
	t.Helper()
	if s, err := l.Status(testContext(t), name); err != nil || statusText(s) != name+" "+want {
		t.Errorf("Status: got %.200s and %v, want %.200s", statusText(s), err, want)
	}
}

// lockMany acquires 20 locks through l, and returns their sorted texts.
func lockMany(t *testing.T, l *redlatch.Locker, prefix string) (texts []string) {
	for i := range 20 {
		name := fmt.Sprint(prefix, 10+i)
		lock(t, l.NewMutex(name, redlatch.WithOwner("a"), redlatch.WithExpiry(time.Hour)))
		texts = append(texts, name+` held "a" 0`)
	}
	return texts
}

func TestStatusWithEachDriver(t *testing.T) {
	onEachImage(t, func(t *testing.T, g *servers.Group) {
		s := g.Nodes(t, 1)[0]
		holder := closingLocker(t, locker(t, []*servers.Server{s})).With(longTimeout, redlatch.WithOwner("10.0.0.7:80"), redlatch.WithFence())
		long := strings.Repeat("\x00\xff/", 2000)
		lock(t, holder.NewMutex("app:long", redlatch.WithOwner(long)))
		must(t, holder.Do(testContext(t), "app:done", func(context.Context) error { return nil }, redlatch.WithOwner(long), redlatch.WithMinHold(time.Hour)))
		for name, queue := range map[string]string{"app:a": "app:a:redlatch:{app:a}:queue", "app:{b}": "app:{b}:redlatch:queue"} {
			lock(t, holder.NewMutex(name))
			do(t, s, "ZADD", queue, 1, " x", 2, " y")
		}
		do(t, s, "SET", "app:empty", "")
		do(t, s, "SET", "app:forever", "data/AAAAAAAAAAAAAAAAAAAAAAA=")
		do(t, s, "SETRANGE", "app:huge", 20<<20, "=")
		do(t, s, "HSET", "app:hash", "a", "b")
		const glob = `[a]*?\`
		do(t, s, "MSET", glob+"1", "v", "a1", "v", `[a]xy\1`, "v")
		want := [][2]string{
			{"app:a", `held "10.0.0.7:80" 2`}, {"app:done", `retained "" 0`}, {"app:empty", `held "" 0`}, {"app:forever", `held "" 0`},
			{"app:huge", `held "" 0`}, {"app:long", fmt.Sprintf("held %q 0", long)}, {"app:{b}", `held "10.0.0.7:80" 2`},
		}
		for name, newPool := range drivers {
			t.Run(name, func(t *testing.T) {
				p := newPool(t, s.Addr())
				l := closingLocker(t, redlatch.New(p)).With(longTimeout)
				var all []string
				for _, lock := range want {
					wantStatusText(t, l, lock[0], lock[1])
					all = append(all, lock[0]+" "+lock[1])
				}
				wantStatusText(t, l, "app:free", `free "" 0`)
				wantListed(t, l, "app:", all...)
				wantListed(t, l, glob, glob+`1 held "" 0`)
				if _, err := l.Status(testContext(t), "app:hash"); err == nil || !strings.Contains(err.Error(), "holds other data") {
					t.Errorf("a hash: got %v, want advice", err)
				}
				e, err := p.(pool.Reader).Read(testContext(t), pool.Request{Op: pool.Check, Name: "app:huge", Value: "v"})
				if err != nil || len(e.Value) > 128 || e.TTL != pool.NoExpiry {
					t.Errorf("a huge value: got %d bytes, the TTL %v and %v", len(e.Value), e.TTL, err)
				}
			})
		}
	})
}

func TestStatusWhileAServerIsKilled(t *testing.T) {
	onNodesOf(t, oldestAndNewest, []int{3}, func(t *testing.T, nodes []*servers.Server) {
		const many = 5000 // several pages
		m := locker(t, nodes).NewMutex("leader", mediumTimeout, redlatch.WithOwner("a"))
		lockOnAll(t, m, nodes)
		var lockers []*redlatch.Locker
		for _, newPool := range drivers {
			lockers = append(lockers, redlatch.New(newPool(t, nodes[0].Addr()), newPool(t, nodes[1].Addr()), newPool(t, nodes[2].Addr())))
		}
		for _, s := range nodes {
			do(t, s, "EVAL", "for i = 1, ARGV[1] do redis.call('SET', 'many:' .. i, string.rep(i, 100)) end", 0, many)
		}
		must(t, nodes[0].Kill())
		for _, l := range lockers {
			wantStatusText(t, l, "leader", `held "a" 0`)
			if got, err := listed(t, l, "many:"); err != nil || len(got) != many || got[0] != `many:1 held "" 0` {
				t.Errorf("got %d locks and %v, want %d", len(got), err, many)
			}
		}
		var states []redlatch.State
		for s, err := range lockers[0].Watch(testContext(t), "leader") {
			must(t, err)
			if states = append(states, s.State); s.State == redlatch.StateHeld {
				unlock(t, m)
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
	closeAfter(t, c)
	c.AddHook(change)
	return goredis.NewPool(c)
}

func addAppPrefix(key string) string { return "app:" + key }

func TestListWithHooks(t *testing.T) {
	onNodesOf(t, oldestAndNewest, []int{1}, func(t *testing.T, nodes []*servers.Server) {
		hooked := func(change keyHook) *redlatch.Locker {
			return redlatch.New(hookedPool(t, goredis9.NewClient(&goredis9.Options{Addr: nodes[0].Addr()}), change)).With(longTimeout)
		}
		do(t, nodes[0], "SET", "other", "v")
		l := hooked(addAppPrefix)
		wantListed(t, l, "", lockMany(t, l.With(redlatch.WithFence()), "job")...)
		l = hooked(func(key string) string { return key + ":suffix" })
		lockMany(t, l, "job")
		wantStatusText(t, l, "job10", `held "a" 0`)
		if _, err := listed(t, l, ""); !errors.Is(err, redlatch.ErrConfig) {
			t.Errorf("a hook that adds a suffix: got %v, want ErrConfig", err)
		}
	})
}

func TestListOnACluster(t *testing.T) {
	onEachImage(t, func(t *testing.T, g *servers.Group) {
		nodes := g.Cluster(t, 3)
		newClient := func() goredis9.UniversalClient {
			return goredis9.NewClusterClient(&goredis9.ClusterOptions{Addrs: []string{nodes[0].Addr()}})
		}
		all := map[string]pool.Pool{
			"go-redis": hookedPool(t, newClient(), func(key string) string { return key }),
			"hook":     hookedPool(t, newClient(), addAppPrefix),
			"rueidis":  drivers["rueidis"](t, nodes[0].Addr()),
			"valkey":   drivers["valkey-go"](t, nodes[0].Addr()),
			"wrapper":  nodeOf(dropinrueidis.NewPool(prefixingAdapter{rueidiscompat.NewAdapter(rueidisOf(t, nodes[0].Addr()))})),
		}
		if nodes[0].Redis60() {
			c := goredis8.NewClusterClient(&goredis8.ClusterOptions{Addrs: []string{nodes[0].Addr()}})
			closeAfter(t, c)
			all["v8"] = nodeOf(dropingoredis8.NewPool(c))
		}
		for name, p := range all {
			l := closingLocker(t, redlatch.New(p)).With(longTimeout)
			wantListed(t, l, name, lockMany(t, l, name)...)
			wantStatusText(t, l, name+"10", `held "a" 0`)
		}
		for _, s := range nodes {
			if _, err := listed(t, locker(t, []*servers.Server{s}), ""); !errors.Is(err, redlatch.ErrConfig) {
				t.Errorf("a client for one server: got %v, want ErrConfig", err)
			}
		}
	})
}

// A dead replica does not matter to List, but a dead master does.
func TestListOnAClusterWithDeadServers(t *testing.T) {
	skipIfShort(t)
	onImages(t, oldestAndNewest, func(t *testing.T, g *servers.Group) {
		var nodes []*servers.Server
		for range 3 {
			s, err := engine.StartLocalWith(g.Image(), servers.Local{Cluster: true})
			must(t, err)
			t.Cleanup(func() { s.Remove() })
			nodes = append(nodes, s)
		}
		must(t, servers.FormCluster(nodes[:2], nodes[2]))
		setUserInGuide(t, nodes...)
		for _, s := range nodes {
			setUser(t, s, "locks", "+scan")
		}
		users := clusterUsers(t, nodes)
		want := lockMany(t, users[0].locker, "nightly-")
		must(t, nodes[2].Kill())
		for _, u := range users {
			wantListed(t, u.locker, "nightly-", want...)
		}
		must(t, nodes[1].Kill())
		for _, u := range users {
			if got, err := listed(t, u.locker, "nightly-"); !errors.Is(err, redlatch.ErrNoQuorum) || len(got) > 0 {
				t.Errorf("%s: got %d locks and %v, want only ErrNoQuorum", u.library, len(got), err)
			}
		}
	})
}

func TestListOnARing(t *testing.T) {
	onNodesOf(t, oldestAndNewest, []int{2}, func(t *testing.T, nodes []*servers.Server) {
		ring := goredis9.NewRing(&goredis9.RingOptions{Addrs: map[string]string{"a": nodes[0].Addr(), "b": nodes[1].Addr()}})
		l := closingLocker(t, redlatch.New(hookedPool(t, ring, addAppPrefix))).With(longTimeout)
		wantListed(t, l, "", lockMany(t, l, "job")...)
	})
}

func TestListNeedsThePermissionToScan(t *testing.T) {
	onNodes(t, []int{1}, func(t *testing.T, nodes []*servers.Server) {
		setUserInGuide(t, nodes...)
		l := userLocker(t, nodes[0], "locks").With(longTimeout)
		want := lockMany(t, l, "nightly-")
		wantStatusText(t, l, "nightly-10", `held "a" 0`)
		wantAdvice := func(prefix string) {
			t.Helper()
			if _, err := listed(t, l, prefix); !errors.Is(err, redlatch.ErrConfig) || !strings.Contains(err.Error(), "+scan") {
				t.Errorf("List(%q): got %v, want ErrConfig with advice", prefix, err)
			}
		}
		wantAdvice("nightly-")
		setUser(t, nodes[0], "locks", "+scan")
		wantListed(t, l, "nightly-", want...)
		wantAdvice("")
	})
}

func TestReplicaReportsNoStatus(t *testing.T) {
	onEachImage(t, func(t *testing.T, g *servers.Group) {
		nodes := g.Spare(t, 2)
		must(t, nodes[1].Follow(nodes[0]))
		l := locker(t, nodes[1:]).With(longTimeout)
		_, statusErr := l.Status(testContext(t), "lock")
		_, listErr := listed(t, l, "")
		for _, err := range []error{statusErr, listErr} {
			if !errors.Is(err, redlatch.ErrNoQuorum) || !strings.Contains(err.Error(), "READONLY") {
				t.Errorf("got %v, want ErrNoQuorum because of READONLY", err)
			}
		}
	})
}

func TestStatusAfterAGatewayHasDroppedConnections(t *testing.T) {
	cases := make(map[string]func(testing.TB, string) pool.Pool)
	for _, name := range subscribingDrivers {
		cases[name] = drivers[name]
	}
	atOnce(t, cases, func(t *testing.T, s *servers.Server, newPool func(testing.TB, string) pool.Pool, prefix string) error {
		gateway := newGateway(t, s)
		l := redlatch.New(newPool(t, gateway.Addr()))
		want := lockMany(t, l.With(longTimeout), prefix)
		gateway.forget()
		if got, err := listed(t, l, prefix); err != nil || !slices.Equal(got, want) {
			return fmt.Errorf("got the list %.100q and %v, want %.100q", got, err, want)
		}
		if got, err := l.Status(testContext(t), prefix+"10"); err != nil || statusText(got) != want[0] {
			return fmt.Errorf("got the status %s and %v, want %s", statusText(got), err, want[0])
		}
		return nil
	})
}
