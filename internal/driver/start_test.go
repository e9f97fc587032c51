package driver

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch/pool"
)

func script(word string) []any { return []any{"EVALSHA", "hash", int64(0), word} }

func TestStartInBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newBatchTest(t, &client{})
		for i := range 8 {
			c.wait.Go(func() {
				if reply, finish := c.batching.Start(t.Context(), time.Second, briefWait, script(fmt.Sprint(i))); reply != fmt.Sprint(i) || finish != nil {
					t.Errorf("command %d: got %v, unfinished %v", i, reply, finish != nil)
				}
			})
		}
		c.wait.Wait()
		if sent := slices.Concat(c.batches...); len(sent) != 8 || c.batching.calls.Load() != 1 {
			t.Errorf("got the batches %q and %d calls in progress, want 8 commands and 1 call", c.batches, c.batching.calls.Load())
		}
	})
}

func TestStartInSlowBatch(t *testing.T) {
	for _, cancelled := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c, start := newBatchTest(t, &client{dial: func() { time.Sleep(time.Second) }}), time.Now()
			_, finish := c.batching.Start(t.Context(), time.Minute, time.Second, script("a"))
			if finish == nil || time.Since(start) != briefWait {
				t.Fatalf("Start returned after %v, want a function after %v", time.Since(start), briefWait)
			}
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			if cancelled {
				cancel()
			}
			reply, _, err := finish(ctx)
			time.Sleep(time.Minute)
			synctest.Wait()
			sent := len(slices.Concat(c.batches...))
			if cancelled && (!errors.Is(err, pool.ErrNotSent) || sent != 0) || !cancelled && (reply != "a" || sent != 1) || c.batching.calls.Load() != 1 {
				t.Errorf("cancelled %v: got %v, %v, the batches %q and %d calls in progress", cancelled, reply, err, c.batches, c.batching.calls.Load())
			}
		})
	}
}
