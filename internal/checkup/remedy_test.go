package checkup_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/check"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/traits"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/memory"
)

// A ring is a server behind a client that moves names.
type ring struct{ *server }

func (ring) Rehashes() bool { return true }

// A knownRing is a ring whose driver fails the calls for a moved name.
type knownRing struct{ ring }

func (knownRing) Traits() traits.Traits { return traits.Traits{KeepsHomes: true} }

// A ringCommander is a client that moves names. Its server has no keys.
type ringCommander struct{}

func (ringCommander) Rehashes() bool { return true }
func (ringCommander) Idle() int      { return 0 }

func (ringCommander) Do(context.Context, time.Duration, ...any) (any, bool, error) {
	return []any{int64(-1), int64(0)}, false, nil
}

// A wrapper hides all optional interfaces of a pool.
type wrapper struct{ pool.Pool }

// A plainPool ignores requests for fencing tokens and the restart guard.
type plainPool struct{ pool.Pool }

func (p plainPool) Ask(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
	req.Fenced, req.Guard = false, 0
	return p.Pool.Ask(ctx, req)
}

func TestOptionsThatCannotWork(t *testing.T) {
	type (
		pools   = []pool.Pool
		options = []redlatch.Option
	)
	guard, fence := redlatch.WithRestartGuard(time.Minute), redlatch.WithFence()
	refusing := func(id string, selected func(protocol.Request) bool) func(error) *server {
		return func(err error) *server {
			s := goodServer(id)
			s.refuse = refuses(err, selected)
			return s
		}
	}
	noGuard := refusing("g", func(r protocol.Request) bool { return r.Guard > 0 })
	noFence := refusing("f", func(r protocol.Request) bool { return r.Fenced })
	nothing := refusing("n", func(protocol.Request) bool { return true })
	denied := refusal("NOPERM no")
	cluster := clusterServer()
	for _, test := range []struct {
		name    string
		pools   pools
		options options
		want    string // a part of the error
		config  bool
	}{
		{"guard on a cluster", pools{cluster}, options{guard}, "hash tag", true},
		{"guard on a hidden cluster", pools{noGuard(refusal("CROSSSLOT no"))}, options{guard}, "and use WithStartDelay", true},
		{"tokens on a cluster", pools{cluster}, options{fence}, "<nil>", false},
		{"tokens in another slot", pools{noFence(refusal("CROSSSLOT no"))}, options{fence}, "a name with a hash tag", true},
		{"guard on a ring", pools{ring{goodServer("a")}}, options{guard}, "one pool for each server", true},
		{"a ring", pools{ring{goodServer("a")}}, nil, "two holders", false},
		{"guard on a known ring", pools{knownRing{ring{goodServer("a")}}}, options{guard}, "one pool for each server", true},
		{"a known ring", pools{knownRing{ring{goodServer("a")}}}, nil, "<nil>", false},
		{"guard on a hidden ring", pools{wrapper{protocol.NewRedis(ringCommander{})}}, options{guard}, "one pool for each server", true},
		{"a ring that is down", pools{ring{nothing(errors.New("down"))}}, nil, "two holders", false},
		{"no INFO", pools{noGuard(denied)}, options{guard}, "scripts do this, leave out WithRestartGuard and use WithStartDelay", true},
		{"no INFO, only tokens", pools{noGuard(denied)}, options{fence}, "<nil>", false},
		{"no TIME", pools{noFence(denied)}, options{fence}, "leave out WithFence", true},
		{"no TIME, no tokens", pools{noFence(denied)}, nil, "<nil>", false},
		{"no run id", pools{noGuard(refusal("UNGUARDED no"))}, options{guard}, "use another server", true},
		{"a minority", pools{noGuard(denied), goodServer("a"), goodServer("b")}, options{guard}, "<nil>", false},
		{"two minorities", pools{noGuard(denied), noFence(denied), goodServer("a")}, options{guard, fence}, "NOPERM", true},
		{"a pool without the guard", pools{plainPool{memory.New()}}, options{guard}, "use a driver of redlatch", true},
		{"a pool without tokens", pools{plainPool{memory.New()}}, options{fence}, "use a driver of redlatch", true},
		{"a pool that refuses", pools{wrapper{noGuard(protocol.ErrUnsupported)}}, options{guard}, "leave out WithRestartGuard", true},
		{"a wrapped pool", pools{wrapper{memory.New()}}, options{guard, fence}, "<nil>", false},
		{"the waiting period", pools{noGuard(protocol.Quarantined(time.Second))}, options{guard}, "no locks yet", false},
		{"a full server", pools{noFence(refusal("OOM no"))}, options{fence}, "raise maxmemory", false},
		{"no password", pools{nothing(refusal("NOAUTH no"))}, nil, "requires a password", true},
		{"no permission", pools{nothing(denied)}, nil, "give the user", true},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := redlatch.New(test.pools...).With(test.options...)
				defer l.Close(t.Context())
				r := l.Check(t.Context(), "job")
				err := r.Err()
				if !strings.Contains(fmt.Sprint(err), test.want) || errors.Is(err, redlatch.ErrConfig) != test.config || r.Misconfigured != test.config {
					t.Errorf("got %v (misconfigured: %v), want %q (%v)", err, r.Misconfigured, test.want, test.config)
				}
				if _, ok := test.pools[0].(ring); ok && r.Nodes[0].Guard.State != check.AbilityNo {
					t.Errorf("got the guard %v, want no", r.Nodes[0].Guard)
				}
			})
		})
	}
}

func TestCheckReleasesItsTrialLock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := memory.New()
		redlatch.New(plainPool{node}).With(redlatch.WithFence()).Check(t.Context())
		if keys := node.Keys(); len(keys) != 0 {
			t.Errorf("got the keys %v, want none", keys)
		}
	})
}
