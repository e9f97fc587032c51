package locking

import (
	"fmt"
	"maps"
	"strings"
	"sync"
	"testing"
	"time"

	goredis9 "github.com/redis/go-redis/v9"
	rueidisclient "github.com/redis/rueidis"
	"github.com/redis/rueidis/rueidiscompat"

	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/goredis"
	"github.com/redlatch/redlatch/pool/rueidis"
	dropinrueidis "github.com/redlatch/redlatch/redsync/redis/rueidis"
)

// A circuit breaker counts error replies, so the restart guard must refuse locks without them.
func TestGuardRefusesWithoutErrorReplies(t *testing.T) {
	all := maps.Clone(app.Drivers)
	all["go-redis 9 with RESP2"] = func(t testing.TB, addr string) pool.Pool {
		c := goredis9.NewClient(&goredis9.Options{Addr: addr, Protocol: 2})
		app.CloseAfter(t, c)
		return goredis.NewPool(c)
	}
	all["rueidis with RESP2 and batches"] = func(t testing.TB, addr string) pool.Pool {
		option := rueidisclient.ClientOption{InitAddress: []string{addr}, AlwaysRESP2: true, DisableCache: true}
		return rueidis.NewBatchingPool(app.NewRueidis(t, option))
	}
	all["wrapped rueidiscompat"] = func(t testing.TB, addr string) pool.Pool {
		return app.NodeOf(dropinrueidis.NewPool(struct{ rueidiscompat.Cmdable }{rueidiscompat.NewAdapter(app.RueidisOf(t, addr))}))
	}
	suite.OnEachImage(t, func(t *testing.T, g *servers.Group) {
		s := g.Spare(t, 1)[0]
		for name, dial := range all {
			t.Run(name, func(t *testing.T) { wantGuardRefusals(t, dial(t, s.Addr())) })
		}
		if stats := fmt.Sprintf("%s", admin.Do(t, s, "INFO", "errorstats")); strings.Contains(stats, "QUARANTINE") {
			t.Errorf("the guard has sent error replies:\n%s", stats)
		}
		if keys := fmt.Sprintf("%s", admin.Do(t, s, "KEYS", "guarded*")); keys != "[]" {
			t.Errorf("got the keys %s, want none", keys)
		}
	})
}

// wantGuardRefusals runs each script that asks the restart guard. The requests are concurrent, so that they form batches.
func wantGuardRefusals(t *testing.T, p pool.Pool) {
	ctx := suite.Context(t)
	var requests sync.WaitGroup
	for _, req := range []protocol.Request{
		{}, {Wait: true}, {Fenced: true}, {AsReader: true}, {AsReader: true, Wait: true},
		{Fenced: true, CounterTTL: time.Hour}, {Fenced: true, CounterTTL: time.Hour, Wait: true},
	} {
		req.Op, req.Name, req.Value = protocol.Acquire, "guarded", "v"
		req.Expiry, req.Timeout, req.Guard = time.Minute, suite.Timeout, time.Hour
		requests.Go(func() {
			if a, err := p.Ask(ctx, req); a.State == protocol.Yes || protocol.QuarantineLeft(err) == 0 {
				t.Errorf("%+v: got %v, %v, want ErrQuarantined", req, a.State, err)
			}
		})
	}
	requests.Wait()
	if err := p.(protocol.Inspector).Guard(ctx, suite.Timeout, "guarded", time.Hour); protocol.QuarantineLeft(err) == 0 {
		t.Errorf("Guard: got %v, want ErrQuarantined", err)
	}
}
