package round_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/owner"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
)

// Node 2 may have forgotten its vote for another client. If a new tick has replaced a retained key there, the node must still not
// extend the lock during the restart guard.
func TestReplacedKeyIsNoVoteForARenewal(t *testing.T) {
	for name, c := range map[string]struct {
		guardedAtOnce bool // otherwise, the guard begins after some renewals
		losesReply    bool // so the replacement might still arrive
		want          error
	}{
		"the node has refused the try":  {guardedAtOnce: true, want: redlatch.ErrLost},
		"the replacement is unanswered": {losesReply: true, want: redlatch.ErrLost},
		"the node has granted the try":  {},
	} {
		t.Run(name, func(t *testing.T) {
			locktest.Run(t, 3, func(w *locktest.World) {
				var guarded atomic.Bool
				guard := quarantine(func(i int) bool { return i == 2 && guarded.Load() })
				l := altered(w, func(i int, req protocol.Request, ask func() (protocol.Answer, error)) (protocol.Answer, error) {
					a, err := guard(i, req, ask)
					if i == 2 && c.losesReply && req.Op == protocol.Release && owner.IsRetained(req.Value) {
						return protocol.Answer{}, protocol.NoAnswer(time.Second)
					}
					return a, err
				})
				once := func(job func(context.Context) error) error {
					_, err := l.Once(w.Context(), locktest.Name, time.Second, job, redlatch.WithRestartGuard(locktest.Expiry))
					return err
				}
				w.Must(once(func(context.Context) error {
					time.Sleep(2 * time.Second)
					return nil
				}))
				time.Sleep(100 * time.Millisecond)

				guarded.Store(c.guardedAtOnce)
				var cause error
				once(func(ctx context.Context) error {
					time.Sleep(locktest.Expiry)
					guarded.Store(true)
					w.Faulty[1].Refuse(locktest.ErrDown)
					time.Sleep(2 * locktest.Expiry)
					cause = context.Cause(ctx)
					w.Faulty[1].Refuse(nil)
					return nil
				})
				if !errors.Is(cause, c.want) {
					w.Errorf("the context of the job has ended with %v, want %v", cause, c.want)
				}
			})
		})
	}
}
