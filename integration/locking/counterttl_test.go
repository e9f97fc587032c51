package integration

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/pool"
)

// wantCounter checks the time to live of a counter, which a slow test can have reduced by ten minutes.
func wantCounter(t *testing.T, s *servers.Server, key string, want time.Duration) {
	t.Helper()
	if got := timeToLive(t, s, key); got < want-10*time.Minute || got > want+time.Second {
		t.Errorf("%s stays for %v, want %v", key, got, want)
	}
}

func TestCounterTTLWithEachDriver(t *testing.T) {
	onEachImage(t, func(t *testing.T, g *servers.Group) {
		s := g.Nodes(t, 1)[0]
		setUserInGuide(t, s)
		for driver, p := range poolsOfUser(t, []string{s.Addr()}, "") {
			usual := redlatch.New(p).With(redlatch.WithFence(), redlatch.WithPrefix("nightly-{"+driver+"}"), withTimeouts(time.Minute, 20*time.Second))
			short, ctx := usual.With(redlatch.WithCounterTTL(time.Hour)), testContext(t)
			must(t, usual.Do(ctx, "shared", noWork))
			must(t, short.DoAll(ctx, []string{"a", "shared"}, noWork))
			must(t, short.Do(ctx, "permits", func(context.Context) error {
				return short.Do(ctx, "permits", noWork, redlatch.WithPermits(2))
			}, redlatch.WithPermits(2)))
			must(t, short.Close(ctx))

			counters, err := redis.Strings(s.Do("KEYS", "nightly-{"+driver+"}*:fence"))
			if err != nil || len(counters) != 4 {
				t.Errorf("got the counters %q, %v, want 4", counters, err)
			}
			for _, key := range counters {
				if key == "nightly-{"+driver+"}shared:redlatch:fence" {
					wantCounter(t, s, key, 24*time.Hour)
				} else {
					wantCounter(t, s, key, time.Hour)
				}
			}
		}
	})
}

// The first of two servers has a token from a clock that is five hours ahead.
func TestCounterTTLWithATokenAheadOfTheClock(t *testing.T) {
	onNodes(t, []int{2}, func(t *testing.T, nodes []*servers.Server) {
		const key = "k:redlatch:{k}:fence"
		ahead := uint64(time.Now().Add(5 * time.Hour).UnixMicro())
		do(t, nodes[0], "SET", key, fmt.Sprint(ahead, " b1"), "EX", 3600)
		m := locker(t, nodes).NewMutex("k", redlatch.WithFence(), redlatch.WithCounterTTL(time.Hour), withTimeouts(time.Minute, 20*time.Second))
		lock(t, m)
		extend(t, m)
		unlock(t, m)
		if m.Fence() != ahead+1 {
			t.Errorf("got the token %d, want %d", m.Fence(), ahead+1)
		}
		for _, s := range nodes {
			wantCounter(t, s, key, 6*time.Hour)
		}
	})
}

func TestTokensRiseAfterTheCounterHasExpired(t *testing.T) {
	onNodes(t, []int{1}, func(t *testing.T, nodes []*servers.Server) {
		p, ctx := pools(t, nodes)[0], testContext(t)
		req := pool.Request{Op: pool.Acquire, Name: "k", Value: "v", Expiry: time.Millisecond, Fenced: true, CounterTTL: time.Millisecond}
		req.Fence = uint64(time.Now().Add(100 * time.Millisecond).UnixMicro())
		first, err := p.Ask(ctx, req)
		must(t, err)
		for keys := 2; keys > 0; time.Sleep(time.Millisecond) {
			keys, err = redis.Int(nodes[0].Do("EXISTS", "k", "k:redlatch:{k}:fence"))
			must(t, err)
			must(t, ctx.Err())
		}
		req.Fence = 0
		if second, err := p.Ask(ctx, req); err != nil || second.Fence <= first.Fence {
			t.Errorf("got %+v, %v, want a token above %d", second, err, first.Fence)
		}
	})
}
