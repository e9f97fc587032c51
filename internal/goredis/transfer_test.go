package goredis

import (
	"context"
	"encoding"
	"errors"
	"fmt"
	"io"
	"strings"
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
			start, ended, late := time.Now(), make(chan time.Duration, 1), make(chan error, 1)
			d := client(func(ctx context.Context, c *command) {
				if end, _ := ctx.Deadline(); ctx.Value(tenant{}) != "a" || end.Sub(start) != time.Second {
					t.Errorf("the client got the tenant %v and a timeout of %v, want a and 1s", ctx.Value(tenant{}), end.Sub(start))
				}
				<-ctx.Done()
				ended <- time.Since(start)
				time.Sleep(time.Minute)
				late <- c.send()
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
			if after := min(cancelAfter, time.Second); !errors.Is(err, want) || !errors.Is(err, pool.ErrNotSent) || time.Since(start) != after || <-ended != after {
				t.Errorf("got %v after %v, want %v and ErrNotSent after %v", err, time.Since(start), want, after)
			}
			if err := <-late; err != errClosed {
				t.Errorf("a later attempt to send the command got %v, want %v", err, errClosed)
			}
		})
	}
}

// cmdApproxBytes imitates the function of go-redis that measures a command.
func cmdApproxBytes(args []any) {
	for _, arg := range args {
		if m, ok := arg.(encoding.BinaryMarshaler); ok {
			m.MarshalBinary()
		}
	}
}

// written returns a command as the server receives it.
func written(t *testing.T, args []any) string {
	var words []string
	for _, arg := range args {
		if m, ok := arg.(encoding.BinaryMarshaler); ok {
			text, err := m.MarshalBinary()
			if arg = string(text); err != nil {
				t.Errorf("the error %v would fail the whole pipeline", err)
			}
		}
		words = append(words, fmt.Sprint(arg))
	}
	return strings.Join(words, " ")
}

// sharing returns a commander whose client has shared pipelines.
func sharing(process func(args []any)) *commander {
	d := attempts("outside", true, nil)
	d.client.Pipelined = func(_ context.Context, args []any) func() (any, error) {
		return func() (any, error) {
			cmdApproxBytes(args)
			cmdApproxBytes(args)
			process(args)
			return "OK", nil
		}
	}
	return d
}

func TestSharedPipelineCountsOnlyWrites(t *testing.T) {
	for _, writes := range []int{1, 2, 1} {
		d := sharing(func(args []any) {
			for range writes {
				written(t, args)
			}
		})
		if got, resent, err := d.Do(t.Context(), 0, set...); got != "OK" || resent != (writes > 1) || err != nil {
			t.Errorf("%d writes: got %v, resent %v, %v", writes, got, resent, err)
		}
		if got, _, _ := d.Detour().Do(t.Context(), 0, set...); got != "outside" {
			t.Errorf("a detour got the reply %v, so it has waited for the pipeline", got)
		}
	}
}

func TestFinishedCommandOfSharedPipelineCanBePrinted(t *testing.T) {
	var kept []any
	sharing(func(args []any) { kept = args }).Do(t.Context(), 0, set...)
	if got, want := fmt.Sprint(kept), "[set name value px 1000 nx]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestCancelledCommandInSharedPipeline(t *testing.T) {
	wait := pool.Scripts()["vote+wait"].Hash
	for _, c := range []struct {
		args      []any
		want      string
		withdrawn bool
	}{
		{set, "set name value px redlatch:withdrawn nx", true},
		{[]any{"EVALSHA", wait, int64(2), "name", "queue", "value", "1000"}, "evalsha " + wait + " 2 name queue redlatch:withdrawn 1000", true},
		{[]any{"EVAL", "a script of the user", int64(1), "name", "value"}, "eval a script of the user 1 name value", false},
	} {
		synctest.Test(t, func(t *testing.T) {
			sent := make(chan string)
			d := sharing(func(args []any) {
				time.Sleep(time.Minute)
				sent <- written(t, args)
			})
			if _, _, err := d.Do(t.Context(), time.Second, c.args...); !errors.Is(err, pool.ErrNoAnswer) || errors.Is(err, pool.ErrNotSent) != c.withdrawn {
				t.Errorf("%v: got %v, want ErrNoAnswer, and ErrNotSent: %v", c.args, err, c.withdrawn)
			}
			if got := <-sent; got != c.want {
				t.Errorf("the server received %q, want %q", got, c.want)
			}
		})
	}
}
