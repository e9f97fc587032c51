package behavior_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// A refusingClient grants a plain SET, and receives an error reply to each script.
type refusingClient struct {
	reply string
	ring  bool
}

func (c refusingClient) Idle() int      { return 0 }
func (c refusingClient) Rehashes() bool { return c.ring }

func (c refusingClient) Do(_ context.Context, _ time.Duration, args ...any) (any, bool, error) {
	if args[0] == "SET" {
		return "OK", false, nil
	}
	return nil, false, &pool.ServerError{Message: c.reply}
}

func TestFeatureThatCannotWorkIsRefusedAtOnce(t *testing.T) {
	guard, fence := redlatch.WithRestartGuard(time.Minute), redlatch.WithFence()
	const redis6 = "ERR Error running script (call to f_0): @user_script:11: @user_script: 11: "
	for _, test := range []struct {
		client refusingClient
		option redlatch.Option
		advice string // empty if a retry can succeed
	}{
		{refusingClient{ring: true}, guard, "use a client for one server"},
		{refusingClient{reply: "CROSSSLOT Keys in request don't hash to the same slot"}, guard, `WithPrefix("app:{redlatch}:") does, or leave out WithRestartGuard and use WithStartDelay`},
		{refusingClient{reply: "CROSSSLOT Keys in request don't hash to the same slot"}, fence, "hash tag"},
		{refusingClient{reply: "UNGUARDED this server does not report its run id"}, guard, "leave out WithRestartGuard and use WithStartDelay"},
		{refusingClient{reply: "NOPERM No permissions to access a key"}, guard, "{redlatch}:guard"},
		{refusingClient{reply: "ERR Unknown Redis command called from script"}, guard, "INFO"},
		{refusingClient{reply: "ERR Unknown Redis command called from script"}, guard, "use WithStartDelay"},
		{refusingClient{reply: "ERR ACL failure in script: User u has no permissions to run the 'time' command"}, fence, "leave out WithFence"},
		{refusingClient{reply: redis6 + "The user executing the script can't run this command"}, fence, "TIME"},
		{refusingClient{reply: redis6 + "-OOM command not allowed when used memory > 'maxmemory'."}, fence, ""},
		{refusingClient{reply: redis6 + "-READONLY You can't write against a read only replica."}, guard, ""},
		{refusingClient{reply: "BUSY Redis is busy running a script."}, guard, ""},
		{refusingClient{reply: "ERR upstream failure"}, guard, ""},
	} {
		locktest.Run(t, 1, func(w *locktest.World) {
			w.Locker = redlatch.New(protocol.NewRedis(test.client))
			w.Lock(locktest.NoPause) // the server has served this client, but without the feature
			start := time.Now()
			err := w.NewMutex(test.option, redlatch.WithMaxWait(time.Second)).Lock(w.Context())
			w.WantErr(err, redlatch.ErrNoQuorum)
			refused := test.advice != ""
			if errors.Is(err, redlatch.ErrConfig) != refused || (time.Since(start) == 0) != refused || !strings.Contains(err.Error(), test.advice) {
				w.Errorf("%+v: got %q after %v, want the advice %q", test.client, err, time.Since(start), test.advice)
			}
		})
	}
}

// If a feature has worked before, an administrator may be reloading the permissions.
func TestFeatureThatHasWorkedIsRetried(t *testing.T) {
	for _, option := range []redlatch.Option{redlatch.WithRestartGuard(time.Minute), redlatch.WithFence()} {
		locktest.Run(t, 1, func(w *locktest.World) {
			w.Must(w.Lock(option).Unlock(w.Context()))
			w.Faulty[0].Refuse(protocol.ErrUnsupported)
			time.AfterFunc(time.Second, func() { w.Faulty[0].Refuse(nil) })
			w.Lock(option)
		})
	}
}

// On a Redis Cluster, a feature can work for some names, and never for others.
func TestNameInAnotherSlotIsRefusedAtOnce(t *testing.T) {
	crossSlot := protocol.NewRedis(refusingClient{reply: "CROSSSLOT Keys in request don't hash to the same slot"})
	for _, option := range []redlatch.Option{redlatch.WithRestartGuard(time.Minute), redlatch.WithFence()} {
		locktest.Run(t, 1, func(w *locktest.World) {
			w.Locker = redlatch.New(locktest.BoundedFunc(func(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
				if req.Name == "untagged" {
					return crossSlot.Ask(ctx, req)
				}
				return w.Nodes[0].Ask(ctx, req)
			}))
			w.Must(w.Lock(option).Unlock(w.Context()))
			m := w.Locker.NewMutex("untagged", option, redlatch.WithMaxWait(time.Second))
			w.WantErr(m.Lock(w.Context()), redlatch.ErrConfig)
		})
	}
}

func TestPoolThatIgnoresAFeatureIsRefusedAtOnce(t *testing.T) {
	for _, option := range []redlatch.Option{redlatch.WithRestartGuard(time.Minute), redlatch.WithFence()} {
		locktest.Run(t, 1, func(w *locktest.World) {
			w.Locker = redlatch.New(locktest.BoundedFunc(func(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
				req.Guard, req.Fenced = 0, false
				return w.Nodes[0].Ask(ctx, req)
			}))
			w.WantErr(w.NewMutex(option, redlatch.WithMaxWait(time.Second)).Lock(w.Context()), redlatch.ErrConfig)
			w.WantNoKeys()
		})
	}
}
