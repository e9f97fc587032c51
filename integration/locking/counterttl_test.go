package locking

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/protocol"
)

// wantCounter checks the time to live of a counter, which a slow test can have reduced by ten minutes.
func wantCounter(t *testing.T, s *servers.Server, key string, want time.Duration) {
	t.Helper()
	if got := admin.TimeToLive(t, s, key); got < want-10*time.Minute || got > want+time.Second {
		t.Errorf("%s stays for %v, want %v", key, got, want)
	}
}

func TestCounterTTLWithEachDriver(t *testing.T) {
	suite.OnEachImage(t, func(t *testing.T, g *servers.Group) {
		s := g.Nodes(t, 1)[0]
		admin.SetUserInGuide(t, s)
		for driver, p := range app.PoolsOfUser(t, []string{s.Addr()}, "") {
			usual := redlatch.New(p).With(redlatch.WithFence(), redlatch.WithPrefix("nightly-{"+driver+"}"), app.WithTimeouts(time.Minute, 20*time.Second))
			short, ctx := usual.With(redlatch.WithCounterTTL(time.Hour)), suite.Context(t)
			suite.Must(t, usual.Do(ctx, "shared", app.NoWork))
			suite.Must(t, short.DoAll(ctx, []string{"a", "shared"}, app.NoWork))
			suite.Must(t, short.Do(ctx, "permits", func(context.Context) error {
				return short.Do(ctx, "permits", app.NoWork, redlatch.WithPermits(2))
			}, redlatch.WithPermits(2)))
			suite.Must(t, short.Close(ctx))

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
	suite.OnNodes(t, []int{2}, func(t *testing.T, nodes []*servers.Server) {
		const key = "k:redlatch:{k}:fence"
		ahead := uint64(time.Now().Add(5 * time.Hour).UnixMicro())
		admin.Do(t, nodes[0], "SET", key, fmt.Sprint(ahead, " b1"), "EX", 3600)
		m := app.Locker(t, nodes).NewMutex("k", redlatch.WithFence(), redlatch.WithCounterTTL(time.Hour), app.WithTimeouts(time.Minute, 20*time.Second))
		app.Lock(t, m)
		app.Extend(t, m)
		app.Unlock(t, m)
		if m.Fence() != ahead+1 {
			t.Errorf("got the token %d, want %d", m.Fence(), ahead+1)
		}
		for _, s := range nodes {
			wantCounter(t, s, key, 6*time.Hour)
		}
	})
}

func TestTokensRiseAfterTheCounterHasExpired(t *testing.T) {
	suite.OnNodes(t, []int{1}, func(t *testing.T, nodes []*servers.Server) {
		p, ctx := app.Pools(t, nodes)[0], suite.Context(t)
		req := protocol.Request{Op: protocol.Acquire, Name: "k", Value: "v", Expiry: time.Millisecond, Fenced: true, CounterTTL: time.Millisecond}
		req.Fence = uint64(time.Now().Add(100 * time.Millisecond).UnixMicro())
		first, err := p.Ask(ctx, req)
		suite.Must(t, err)
		for keys := 2; keys > 0; time.Sleep(time.Millisecond) {
			keys, err = redis.Int(nodes[0].Do("EXISTS", "k", "k:redlatch:{k}:fence"))
			suite.Must(t, err)
			suite.Must(t, ctx.Err())
		}
		req.Fence = 0
		if second, err := p.Ask(ctx, req); err != nil || second.Fence <= first.Fence {
			t.Errorf("got %+v, %v, want a token above %d", second, err, first.Fence)
		}
	})
}
