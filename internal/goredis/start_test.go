package goredis

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch/pool"
)

const startWait = 100 * time.Millisecond

func TestStartReturnsOnlyOrdinaryReplies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for name, d := range map[string]*commander{"OK": attempts("OK", true, nil), "<nil>": attempts(nil, true, errNil)} {
			if got, finish := d.Start(t.Context(), time.Second, startWait, set); fmt.Sprint(got) != name || finish != nil {
				t.Errorf("got %v, unfinished %v, want %s", got, finish != nil, name)
			}
		}
		_, finish := attempts(nil, true, io.EOF, errNil).Start(t.Context(), time.Second, startWait, set)
		if got, resent, err := finish(t.Context()); got != nil || !resent || err != nil {
			t.Errorf("got %v, resent %v, %v, want a resent command with the reply nil", got, resent, err)
		}
		_, finish = attempts(nil, true, reply("OOM")).Start(t.Context(), time.Second, startWait, set)
		if _, _, err := finish(t.Context()); !errors.As(err, new(*pool.ServerError)) {
			t.Errorf("got %v, want the server's error", err)
		}
	})
}

type tenant struct{}

// A started command outlasts Start and its context, until its timeout or the context of the Finish function ends it.
func TestStartedCommandGoesOn(t *testing.T) {
	for want, cancelAfter := range map[error]time.Duration{context.Canceled: time.Second / 2, pool.ErrNoAnswer: time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			start, ended := time.Now(), make(chan time.Duration, 1)
			d := client(func(ctx context.Context, _ *command) {
				if end, _ := ctx.Deadline(); ctx.Value(tenant{}) != "a" || end.Sub(start) != time.Second {
					t.Errorf("the client got the tenant %v and a timeout of %v, want a and 1s", ctx.Value(tenant{}), end.Sub(start))
				}
				<-ctx.Done()
				ended <- time.Since(start)
			})
			values := context.WithValue(t.Context(), tenant{}, "a")
			first, cancelFirst := context.WithCancel(values)
			_, finish := d.Start(first, time.Second, startWait, set)
			if cancelFirst(); time.Since(start) != startWait {
				t.Errorf("Start returned after %v, want %v", time.Since(start), startWait)
			}
			second, cancel := context.WithCancel(values)
			defer time.AfterFunc(cancelAfter-startWait, cancel).Stop()
			_, _, err := finish(second)
			if after := min(cancelAfter, time.Second); !errors.Is(err, want) || time.Since(start) != after || <-ended != after {
				t.Errorf("got %v after %v, want %v after %v", err, time.Since(start), want, after)
			}
		})
	}
}

func TestOnlyDetoursBypassSharedPipelines(t *testing.T) {
	var seen []any
	d := sharing(func(args []any) { seen = args })
	want := []any{"set", "name", "value", "px", int64(1000), "nx"}
	if got, _, _ := d.Do(t.Context(), 0, set...); got != "inside" || !slices.Equal(seen, want) {
		t.Errorf("got the reply %v to %#v, want the pipeline's reply to %#v", got, seen, want)
	}
	if got, _, _ := d.Detour().Do(t.Context(), 0, set...); got != "outside" {
		t.Errorf("a detour got the reply %v, so it has waited for the pipeline", got)
	}
}

// sharing returns a commander whose client has shared pipelines.
func sharing(process func(args []any)) *commander {
	d := attempts("outside", true, nil)
	d.client.Direct = false
	d.client.Pipelined = func(_ context.Context, args []any) func() (any, error) {
		process(args)
		return func() (any, error) { return "inside", nil }
	}
	return d
}
