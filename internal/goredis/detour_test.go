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
)

func TestIdleDoesNotAskAClusterClientWithoutSlots(t *testing.T) {
	c := attempts("OK", false, nil)
	c.client.Idle = func() int { return 1 }
	if got := c.Idle(); got != assumedIdle {
		t.Errorf("before the first reply: got %d, want %d", got, assumedIdle)
	}
	c.Do(t.Context(), 0, set...)
	if got := c.Idle(); got != 1 {
		t.Errorf("after the first reply: got %d, want 1", got)
	}
}

func TestCallsShareTheDialThatFindsARefusal(t *testing.T) {
	for name, test := range map[string]struct {
		connected  bool
		dial, want error
		dials      int32
	}{
		"refused":       {false, syscall.ECONNREFUSED, syscall.ECONNREFUSED, 2},
		"another error": {false, errors.New("no such host"), nil, 2}, // a hook of the client might dial another address
		"connected":     {true, syscall.ECONNREFUSED, nil, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			var dials atomic.Int32
			var r refusals
			c := &Client{
				Connected: func() bool { return test.connected },
				Dial: func(context.Context) error {
					dials.Add(1)
					time.Sleep(time.Millisecond)
					return test.dial
				},
			}
			var calls sync.WaitGroup
			for i := range 400 {
				calls.Go(func() {
					time.Sleep(time.Duration(i) * time.Millisecond)
					if err := r.check(t.Context(), c); err != test.want {
						t.Errorf("%s: got %v, want %v", name, err, test.want)
					}
				})
			}
			calls.Wait()
			if got := dials.Load(); got != test.dials {
				t.Errorf("%s: got %d dials, want %d", name, got, test.dials)
			}
		})
	}
}
