package peer

import (
	"cmp"
	"context"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool"
)

// guardTime is the expiry and the restart guard of the library Guarded. The guard's duration does not change the
// commands, and a short one spares the benchmark a long wait.
const guardTime = 2 * time.Second

// Redlatch returns a Locker with clients of its own. The peer that c names must be one of the redlatch peers.
func Redlatch(c Config) (*redlatch.Locker, error) {
	sources, err := new(Clients).sources(c)
	if err != nil {
		return nil, err
	}
	return newLocker(c, sources), nil
}

func openRedlatch(c Config, sources []source) (Do, error) {
	locker := newLocker(c, sources)
	if c.Judged {
		return reportingRelease(locker), nil
	}
	return func(ctx context.Context, name string, fn func(context.Context) error) error {
		return locker.Do(ctx, name, fn)
	}, nil
}

// reportingRelease returns a Do that fails if its release fails, as Unlock does. Locker.Do reports an unconfirmed or late
// release only to its hooks.
func reportingRelease(locker *redlatch.Locker) Do {
	return func(ctx context.Context, name string, fn func(context.Context) error) error {
		var release error // needs no guard: Do sends this event before it returns
		err := locker.Do(ctx, name, fn, redlatch.WithHooks(func(_ context.Context, e redlatch.Event) {
			if e.Kind == redlatch.ReleaseFailed {
				release = e.Err
			}
		}))
		return cmp.Or(err, release)
	}
}

func newLocker(c Config, sources []source) *redlatch.Locker {
	options := []redlatch.Option{redlatch.WithExpiry(c.Expiry)}
	if c.Peer.Library() == Guarded {
		options = []redlatch.Option{redlatch.WithFence(), redlatch.WithExpiry(guardTime), redlatch.WithRestartGuard(guardTime)}
	}
	if c.Permits > 1 {
		options = append(options, redlatch.WithPermits(c.Permits))
	}
	if c.NoWait {
		options = append(options, redlatch.WithNoWait())
	}
	if sources[0].native == nil {
		return newDropIn(sources).Redlatch().With(options...)
	}
	create := func(s source) pool.Pool { return s.native() }
	if c.Peer.Library() == Batching {
		create = func(s source) pool.Pool { return s.batching() }
	}
	return redlatch.New(pools(sources, create)...).With(options...)
}
