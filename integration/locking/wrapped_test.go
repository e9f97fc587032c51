package locking

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/go-redsync/redsync/v4"
	redsyncrueidis "github.com/go-redsync/redsync/v4/redis/rueidis"
	"github.com/redis/rueidis/rueidiscompat"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/protocol"
	dropinrueidis "github.com/redlatch/redlatch/redsync/redis/rueidis"
)

// A prefixingAdapter adds a key prefix in the methods that redsync uses to lock.
type prefixingAdapter struct{ rueidiscompat.Cmdable }

func (prefixingAdapter) rename(keys ...string) []string {
	for i := range keys {
		keys[i] = "app:" + keys[i]
	}
	return keys
}

func (a prefixingAdapter) SetNX(ctx context.Context, key string, value any, expiry time.Duration) *rueidiscompat.BoolCmd {
	return a.Cmdable.SetNX(ctx, a.rename(key)[0], value, expiry)
}

func (a prefixingAdapter) Eval(ctx context.Context, text string, keys []string, args ...any) *rueidiscompat.Cmd {
	return a.Cmdable.Eval(ctx, text, a.rename(keys...), args...)
}

func (a prefixingAdapter) EvalSha(ctx context.Context, hash string, keys []string, args ...any) *rueidiscompat.Cmd {
	return a.Cmdable.EvalSha(ctx, hash, a.rename(keys...), args...)
}

// In a Redis Cluster, a key prefix separates a lock from the slot of its wait queue, and rueidis panics if a command has
// both keys. The lock works without the queue, and excludes a client of redsync that uses the same wrapper.
func TestPrefixingAdapterOnCluster(t *testing.T) {
	suite.SkipIfShort(t)
	suite.OnEachImage(t, func(t *testing.T, g *servers.Group) {
		adapter := prefixingAdapter{rueidiscompat.NewAdapter(app.RueidisOf(t, g.Cluster(t, 3)[0].Addr()))}
		node := app.NodeOf(dropinrueidis.NewPool(adapter))
		m := app.ClosingLocker(t, redlatch.New(node)).NewMutex("lock", app.LongTimeout, redlatch.WithExpiry(time.Hour))
		app.Lock(t, m)
		theirs := redsync.New(redsyncrueidis.NewPool(adapter)).NewMutex("lock", redsync.WithExpiry(time.Hour))
		if err := theirs.TryLock(); !errors.As(err, new(*redsync.ErrTaken)) {
			t.Errorf("redsync: got %v, want ErrTaken", err)
		}
		wait := protocol.Request{Op: protocol.Acquire, Name: "lock", Value: "waiter", Expiry: time.Hour, Wait: true}
		if a, err := node.Ask(suite.Context(t), wait); a.State != protocol.Other || err != nil {
			t.Errorf("a waiting client: got %v, %v, want other", a.State, err)
		}
		app.Unlock(t, m)
		suite.Must(t, theirs.TryLock())
	})
}
