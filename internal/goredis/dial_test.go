package goredis

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
)

// redialling returns a client that tries to connect until the context of its command ends. It counts the driver's dials.
func redialling(direct, connected bool, dials *atomic.Int32) Client {
	c := client(func(ctx context.Context, c *command) {
		<-ctx.Done()
		time.Sleep(time.Millisecond)
		c.err = ctx.Err()
	}).client
	c.Direct = direct
	c.Connected = func() bool { return connected }
	c.Dial = func(context.Context) error {
		dials.Add(1)
		return syscall.ECONNREFUSED
	}
	return c
}

func TestRefusingServerIsNamedAndOwedNothing(t *testing.T) {
	for _, direct := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			var dials atomic.Int32
			l := redlatch.New(NewNode(redialling(direct, false, &dials)))
			ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
			defer cancel()
			var calls sync.WaitGroup
			for i := range 16 {
				calls.Go(func() {
					err := l.NewMutex(fmt.Sprint(i)).Lock(ctx)
					for _, want := range []error{redlatch.ErrNoQuorum, syscall.ECONNREFUSED, context.DeadlineExceeded} {
						if !errors.Is(err, want) {
							t.Errorf("direct %v: got %v, want %v", direct, err, want)
						}
					}
				})
			}
			calls.Wait()
			if got := dials.Load(); got != 1 {
				t.Errorf("direct %v: got %d dials, want 1", direct, got)
			}
			start := time.Now()
			if err := l.Close(t.Context()); err != nil || time.Since(start) > 0 {
				t.Errorf("direct %v: Close has returned %v after %v", direct, err, time.Since(start))
			}
			time.Sleep(time.Hour)
		})
	}
}

func TestNoDialBesideAConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var dials atomic.Int32
		redialling(true, true, &dials).commander().Do(t.Context(), time.Second, set...)
		if got := dials.Load(); got != 0 {
			t.Errorf("got %d dials, want none", got)
		}
	})
}
