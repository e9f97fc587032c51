package locking

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
)

// If a lock has the name of a string without a time to live, each call says so, and leaves the data alone.
func TestLockNamedLikeData(t *testing.T) {
	suite.OnNodes(t, suite.OneAndThree, func(t *testing.T, nodes []*servers.Server) {
		admin.All(t, nodes, admin.Command("SET", "cart:7", "three apples"))
		ctx := t.Context()
		limit := redlatch.WithMaxWait(50 * time.Millisecond)
		l := app.Locker(t, nodes).With(app.LongTimeout, limit)
		work := func(context.Context) error { return nil }
		for call, err := range map[string]error{
			"Lock":    l.NewMutex("cart:7").Lock(ctx),
			"TryLock": l.NewMutex("cart:7").TryLock(ctx),
			"Lead":    l.Lead(ctx, "cart:7", work, limit),
			"DoAll":   l.DoAll(ctx, []string{"cart:6", "cart:7"}, work),
			"reader":  l.Do(ctx, "cart:7", work, redlatch.WithShared()),
			"token":   l.Do(ctx, "cart:7", work, redlatch.WithFence()),
			"polling": l.Do(ctx, "cart:7", work, redlatch.WithPolling(10*time.Millisecond)),
		} {
			if !errors.Is(err, redlatch.ErrConfig) || errors.Is(err, redlatch.ErrTaken) || !strings.Contains(err.Error(), "its key never expires") {
				t.Errorf("%s: got %v, want only ErrConfig for a key that never expires", call, err)
			}
		}
		expect.Held(t, nodes, "cart:7", "three apples")
	})
}
