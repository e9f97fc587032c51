package goredis

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/pool"
)

func TestIdleDoesNotAskAClusterClientWithoutSlots(t *testing.T) {
	c := attempts("OK", false, nil)
	c.client.Idle = func() int { return 1 }
	if got := c.Idle(); got != driver.AssumedIdle {
		t.Errorf("before the first reply: got %d, want %d", got, driver.AssumedIdle)
	}
	c.Do(t.Context(), 0, set...)
	if got := c.Idle(); got != 1 {
		t.Errorf("after the first reply: got %d, want 1", got)
	}
}

func TestCallsShareTheDialThatFindsARefusal(t *testing.T) {
	for connected, want := range map[bool]struct {
		err   error
		dials int32
	}{false: {syscall.ECONNREFUSED, 2}, true: {pool.ErrNoAnswer, 0}} {
		synctest.Test(t, func(t *testing.T) {
			var dials atomic.Int32
			d := redialling(func(context.Context) error {
				dials.Add(1)
				return syscall.ECONNREFUSED
			})
			d.client.Connected = func() bool { return connected }
			var calls sync.WaitGroup
			for range 400 {
				calls.Go(func() {
					if _, _, err := d.Do(t.Context(), 30*time.Millisecond, set...); !errors.Is(err, want.err) {
						t.Errorf("connected %v: got %v, want %v", connected, err, want.err)
					}
				})
				time.Sleep(time.Millisecond)
			}
			calls.Wait()
			if got := dials.Load(); got != want.dials {
				t.Errorf("connected %v: got %d dials, want %d", connected, got, want.dials)
			}
		})
	}
}
