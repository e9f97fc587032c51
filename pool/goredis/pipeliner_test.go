package goredis_test

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"runtime/pprof"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/driver/drivertest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/goredis"
)

// pipeliner returns the result of a method such as AutoPipeline.
func pipeliner(t testing.TB, method func() (*redis.AutoPipeliner, error)) *redis.AutoPipeliner {
	t.Helper()
	p, err := method()
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// eachPipeliner runs f with each kind of AutoPipeliner. The function connect returns one for an address.
func eachPipeliner(t *testing.T, f func(t *testing.T, connect func(addr string, hooks ...redis.Hook) redis.UniversalClient)) {
	for _, kind := range []string{"AutoPipeline", "AsyncAutoPipeline", "AutoPipeline of a cluster"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			f(t, func(addr string, hooks ...redis.Hook) redis.UniversalClient {
				method, _, clustered := strings.Cut(kind, " ")
				var client redis.UniversalClient = newClient(t, addr)
				if clustered {
					client = newCluster(t, addr)
				}
				for _, h := range hooks {
					client.AddHook(h)
				}
				if method == "AsyncAutoPipeline" {
					return pipeliner(t, client.AsyncAutoPipeline)
				}
				return pipeliner(t, client.AutoPipeline)
			})
		})
	}
}

// A turnstile is a hook that holds back the command "get stall" until the turnstile is opened.
type turnstile struct {
	hook
	stalled, open chan struct{}
}

func newTurnstile() turnstile {
	return turnstile{stalled: make(chan struct{}), open: make(chan struct{})}
}

func (s turnstile) pass(cmd redis.Cmder) {
	if slices.Equal(cmd.Args(), []any{"get", "stall"}) {
		close(s.stalled)
		<-s.open
	}
}

func (s turnstile) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		s.pass(cmd)
		return next(ctx, cmd)
	}
}

// waitForCalls waits until n goroutines of the driver, and of the calling test, wait for an AutoPipeliner.
func waitForCalls(t *testing.T, n int) {
	drivertest.Eventually(t, func(context.Context) error {
		var profile strings.Builder
		pprof.Lookup("goroutine").WriteTo(&profile, 1)
		found := 0
		for group := range strings.SplitSeq(profile.String(), "\n\n") {
			if strings.Contains(group, strconv.Quote(t.Name())) && strings.Contains(group, "(*commander).callClient") && awaitsBatch.MatchString(group) {
				count, _ := strconv.Atoi(groupSize.FindStringSubmatch(group)[1])
				found += count
			}
		}
		if found < n {
			return fmt.Errorf("%d commands wait for a pipeline, want %d", found, n)
		}
		return nil
	})
}

var (
	awaitsBatch = regexp.MustCompile(`AutoFuture\.Wait|\)\.await`)
	groupSize   = regexp.MustCompile(`(\d+) @`)
)

func lockRequest(op protocol.Op, name string) protocol.Request {
	return protocol.Request{Op: op, Name: name, Value: "v", Expiry: time.Hour, Timeout: time.Hour}
}

// The commands wait in the client's queue, so the client pipelines them. Half of the calls are cancelled there. Their
// commands are still sent, so the Locker must release their keys.
func TestCancelledCallsInAutoPipeline(t *testing.T) {
	eachPipeliner(t, func(t *testing.T, connect func(string, ...redis.Hook) redis.UniversalClient) {
		const calls = 16
		pprof.SetGoroutineLabels(pprof.WithLabels(t.Context(), pprof.Labels("test", t.Name())))
		gate := newTurnstile()
		client := connect(protocoltest.NewServer(t).Addr(), gate)
		node := goredis.NewPool(client)
		locker := redlatch.New(node)
		name := func(i int) string { return fmt.Sprint("{stall}", i) } // in one slot, and thus in one queue
		drivertest.Eventually(t, locker.NewMutex("loads the script").TryLock)
		var stays, leaves sync.WaitGroup
		stays.Go(func() { client.Get(t.Context(), "stall").Err() })
		<-gate.stalled
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		for i := 0; i < calls; i += 2 {
			stays.Go(func() {
				if a, err := node.Ask(t.Context(), lockRequest(protocol.Acquire, name(i))); a.State != protocol.Yes || a.Resent || err != nil {
					t.Errorf("neighbour %d: got %+v, %v, want the lock from a command that was sent once", i, a, err)
				}
			})
			leaves.Go(func() {
				m := locker.NewMutex(name(i+1), redlatch.WithExpiry(time.Hour), redlatch.WithNodeTimeout(time.Minute))
				if err := m.TryLock(ctx); !errors.Is(err, context.Canceled) {
					t.Errorf("cancelled call %d: got %v, want context.Canceled", i+1, err)
				}
			})
		}
		waitForCalls(t, calls)
		cancel()
		leaves.Wait()
		close(gate.open)
		stays.Wait()
		for i := range calls {
			drivertest.Await(t, "the final state of "+name(i), func() bool {
				a, _ := node.Ask(t.Context(), lockRequest(protocol.Check, name(i)))
				return a.State == []protocol.State{protocol.Yes, protocol.Absent}[i%2]
			})
		}
	})
}

// While a pipeline hangs, a lock goes past it. A hook that reads a tenant sees none in pipelines, so it must see none
// there either. Otherwise, the two paths would use different keys.
func TestLockPassesAHungPipeline(t *testing.T) {
	eachPipeliner(t, func(t *testing.T, connect func(string, ...redis.Hook) redis.UniversalClient) {
		type tenant struct{}
		gate := newTurnstile()
		client := connect(protocoltest.NewServer(t).Addr(), gate, hook{Hook: func(ctx context.Context, _ []string, next func(context.Context) error) error {
			if ctx.Value(tenant{}) != nil {
				t.Error("a hook has seen the tenant")
			}
			return next(ctx)
		}})
		var stalled sync.WaitGroup
		defer stalled.Wait()
		defer close(gate.open)
		stalled.Go(func() { client.Get(t.Context(), "stall").Err() })
		<-gate.stalled
		m := redlatch.New(goredis.NewPool(client)).NewMutex("{stall}")
		drivertest.Eventually(t, func(context.Context) error { return m.Lock(context.WithValue(t.Context(), tenant{}, "a")) })
	})
}

// A cluster must not receive a release with two keys in a pipeline. The server refuses such commands, as in a slot move.
func TestReleaseInAutoPipelineOfCluster(t *testing.T) {
	server := protocoltest.NewServer(t)
	server.RefuseHelperKeys("ERR several keys")
	client := pipeliner(t, newCluster(t, server.Addr()).AutoPipeline)
	release := lockRequest(protocol.Release, "lock")
	release.HandOver = true
	for _, node := range []pool.Pool{goredis.NewPool(client), goredis.NewPool(wrapped{client})} {
		node.Ask(t.Context(), lockRequest(protocol.Acquire, "lock"))
		before := server.Count("EVALSHA")
		if a, err := node.Ask(t.Context(), release); a.State != protocol.Yes || err != nil || server.Count("EVALSHA") != before+1 {
			t.Errorf("got %v, %v after %d scripts, want a release by one script", a.State, err, server.Count("EVALSHA")-before)
		}
	}
}

// An observer is a hook that receives the context of each script. Unlike [hook], it edits no arguments, which FullDuplex
// forbids.
type observer struct {
	hook
	see func(context.Context)
}

func (o observer) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		if strings.HasPrefix(cmd.Name(), "eval") {
			o.see(ctx)
		}
		return next(ctx, cmd)
	}
}

// With FullDuplex, hooks see the values of each command, so commands that bypass the pipeline need them too.
func TestFullDuplexKeepsValues(t *testing.T) {
	type tenant struct{}
	client := newClient(t, protocoltest.NewServer(t).Addr(), observer{see: func(ctx context.Context) {
		if ctx.Value(tenant{}) != "a" {
			t.Error("a hook has not seen the tenant")
		}
	}})
	duplex, err := client.AutoPipelineWithOptions(&redis.AutoPipelineOptions{FullDuplex: true})
	if err != nil {
		t.Fatal(err)
	}
	node := goredis.NewPool(duplex)
	req := lockRequest(protocol.Check, "lock")
	for _, req.Detour = range []bool{false, true} {
		if a, err := node.Ask(context.WithValue(t.Context(), tenant{}, "a"), req); a.State != protocol.Absent || err != nil {
			t.Errorf("detour %v: got %v, %v", req.Detour, a.State, err)
		}
	}
}

func TestAutoPipelineWithHooks(t *testing.T) {
	for name, texts := range map[string]bool{"arguments": false, "texts": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			drivertest.RunPrefix(t, func(t testing.TB, addr string, h drivertest.Hook) pool.Pool {
				return goredis.NewPool(pipeliner(t, newClient(t, addr, hook{h, true, texts}).AutoPipeline))
			})
		})
	}
}

// The client repeats a whole pipeline whose replies were lost, and the driver cannot count that.
func TestAutoPipelineResends(t *testing.T) {
	eachPipeliner(t, func(t *testing.T, connect func(string, ...redis.Hook) redis.UniversalClient) {
		drivertest.RunUncounted(t, func(_ testing.TB, addr string, _ drivertest.Hook) pool.Pool { return goredis.NewPool(connect(addr)) })
	})
}
