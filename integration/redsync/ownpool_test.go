package redsync

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	originalrueidis "github.com/go-redsync/redsync/v4/redis/rueidis"
	"github.com/redis/rueidis/rueidiscompat"

	dropin "github.com/redlatch/redlatch/redsync"
)

// A stalledAdapter runs each script after a stall. Like rueidis, it returns a cancelled command at once.
type stalledAdapter struct {
	rueidiscompat.Cmdable
	stall time.Duration
}

func (a *stalledAdapter) EvalSha(ctx context.Context, _ string, _ []string, _ ...any) *rueidiscompat.Cmd {
	cmd := new(rueidiscompat.Cmd)
	select {
	case <-ctx.Done():
		cmd.SetErr(ctx.Err())
	case <-time.After(a.stall):
		cmd.SetVal(int64(1))
	}
	return cmd
}

// Get serves the probes.
func (a *stalledAdapter) Get(ctx context.Context, _ string) *rueidiscompat.StringCmd {
	<-ctx.Done()
	cmd := new(rueidiscompat.StringCmd)
	cmd.SetErr(ctx.Err())
	return cmd
}

// If Unlock returned during the stall, its release could delete the next lock with the same value.
func TestRedsyncsPoolForRueidisKeepsAnAwaitedRelease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const stall = 9 * time.Second
		rs := dropin.New(originalrueidis.NewPool(&stalledAdapter{stall: stall}))
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		start := time.Now()
		ok, err := rs.NewMutex("job", dropin.WithValue("worker")).UnlockContext(ctx)
		if took := time.Since(start); !ok || took != stall {
			t.Errorf("got %v, %v after %v, want a release after %v", ok, err, took, stall)
		}
		time.Sleep(time.Minute) // the probes end
	})
}
