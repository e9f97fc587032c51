package goredis

import (
	"context"
	"errors"
	"sync"
	"syscall"
	"time"

	"github.com/redlatch/redlatch/internal/shared"
)

// dialPause is how long the result of a dial is reused.
const dialPause = 250 * time.Millisecond

// refusals finds out whether the server refuses connections. Recent versions of go-redis dial twenty times before they
// return that error.
type refusals struct {
	mu     sync.Mutex
	latest *trial // guarded by mu
}

var refusalsOf shared.Map[refusals]

// A trial is a dial whose result all waiting calls share.
type trial struct {
	done  chan struct{}
	err   error     // the refusal, or nil; written before done is closed
	ended time.Time // written before done is closed
}

// check implements [driver.Node.Refused]. It dials only if the client has no connection.
func (r *refusals) check(ctx context.Context, c *Client) error {
	if c.Connected() {
		return nil
	}
	t := r.trial(ctx, c)
	select {
	case <-ctx.Done():
	case <-t.done:
		if t.err != nil && !c.Connected() {
			return t.err
		}
	}
	return nil
}

// trial returns the trial that is running or has just ended, or else begins one.
func (r *refusals) trial(ctx context.Context, c *Client) *trial {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.latest != nil && !r.latest.outdated() {
		return r.latest
	}
	t := &trial{done: make(chan struct{})}
	r.latest = t
	go func() {
		defer close(t.done)
		if err := c.Dial(ctx); errors.Is(err, syscall.ECONNREFUSED) {
			t.err = err
		}
		t.ended = time.Now()
	}()
	return t
}

func (t *trial) outdated() bool {
	select {
	case <-t.done:
		return time.Since(t.ended) >= dialPause
	default:
		return false
	}
}
