package fence_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redlatch/redlatch/fence"
	"github.com/redlatch/redlatch/internal/proof/texts"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool/memory"
)

// Run prepends guard.lua to the script. It adds the name of a key and the fencing token to the arguments, and guard.lua
// removes them again. The tests in the integration module run the scripts on real servers.
func TestRedisSendsTheGuardBeforeTheScript(t *testing.T) {
	var script string
	var keys []string
	var args []any
	r := fence.Redis(func(_ context.Context, s string, k []string, a ...any) (any, error) {
		script, keys, args = s, k, a
		return int64(7), nil
	})
	given, ours := make([]string, 2, 3), make([]any, 1, 2)
	given[0], given[1], ours[0] = "a", "b", "x"
	reply, err := r.Run(context.Background(), "highest", 1<<64-1, "return 7", given, ours...)
	if reply != int64(7) || err != nil {
		t.Errorf("got %v, %v, want the reply of the script", reply, err)
	}
	if !strings.HasSuffix(script, "\nreturn 7") || !strings.Contains(script, "STALEFENCE") {
		t.Errorf("got the script %q, want guard.lua followed by the script", script)
	}
	if !slices.Equal(keys, []string{"a", "b", "highest"}) || !slices.Equal(args, []any{"x", "18446744073709551615"}) {
		t.Errorf("got the keys %q and the arguments %q, want the given ones followed by the key and the token", keys, args)
	}
	if given[:3][2] != "" || ours[:2][1] != nil {
		t.Error("Run has written to the caller's slices")
	}
}

func TestRedisErrors(t *testing.T) {
	ctx := context.Background()
	for _, prefix := range []string{"", "ERR ", "some client: "} {
		r := fence.Redis(func(context.Context, string, []string, ...any) (any, error) {
			return nil, errors.New(prefix + "STALEFENCE 18446744073709551615 is the greatest fencing token")
		})
		wantStale(t, r.Check(ctx, "highest", 9), 9, 1<<64-1)
		wantStale(t, r.Set(ctx, "highest", 9, "key", "value"), 9, 1<<64-1)
	}
	failure := errors.New("no connection")
	asked := 0
	r := fence.Redis(func(context.Context, string, []string, ...any) (any, error) {
		asked++
		return nil, failure
	})
	if err := r.Check(ctx, "highest", 1); !errors.Is(err, failure) || errors.Is(err, fence.ErrStale) {
		t.Errorf("got %v, want the error of the function", err)
	}
	if err := r.Check(ctx, "highest", 0); !errors.Is(err, fence.ErrNone) || asked != 1 {
		t.Errorf("without a token: got %v, want ErrNone and no request", err)
	}
	for _, r := range []fence.Redis{nil, fence.OnPool(memory.New()), fence.OnPool(nil)} {
		if err := r.Check(ctx, "highest", 1); err == nil || errors.Is(err, fence.ErrStale) {
			t.Errorf("without a function: got %v, want an error other than ErrStale", err)
		}
	}
}

func TestStaleErrorContainsBothTokens(t *testing.T) {
	text := (&fence.StaleError{Fence: 17, Highest: 42}).Error()
	if !strings.Contains(text, "17") || !strings.Contains(text, "42") {
		t.Errorf("got %q, want a text with both tokens", text)
	}
	if !errors.Is(fmt.Errorf("writing: %w", &fence.StaleError{Fence: 17, Highest: 42}), fence.ErrStale) {
		t.Error("a wrapped StaleError does not match ErrStale")
	}
}

// A recorder is a commander that keeps its latest command. Like a hook, it reads the tenant from the context.
type recorder struct {
	ctx  context.Context
	args []any
}

type (
	tenantKey  struct{}
	requestKey struct{}
)

func (r *recorder) Do(ctx context.Context, _ time.Duration, args ...any) (any, bool, error) {
	ctx.Value(tenantKey{})
	r.ctx, r.args = ctx, args
	return nil, false, context.Canceled
}

func (*recorder) Idle() int { return 0 }

// The client can still send a command after its caller has given up, and Fiber has reused the bytes of the strings.
func TestOnPoolCopiesStrings(t *testing.T) {
	var client recorder
	text, overwrite := texts.Reused("order")
	ctx := context.WithValue(context.WithValue(t.Context(), tenantKey{}, text), requestKey{}, 1)
	if err := fence.OnPool(protocol.NewRedis(&client)).Set(ctx, text, 7, text, text); !errors.Is(err, context.Canceled) {
		t.Fatalf("got %v, want context.Canceled", err)
	}
	overwrite()
	if got, want := client.args[3:], []any{"order", "order", "order", "7"}; !slices.Equal(got, want) {
		t.Errorf("got the arguments %q, want %q", got, want)
	}
	if tenant, request := client.ctx.Value(tenantKey{}), client.ctx.Value(requestKey{}); tenant != "order" || request != nil {
		t.Errorf("got the values %v and %v, want only a copy of the tenant", tenant, request)
	}
}
