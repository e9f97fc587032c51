package driver

import (
	"context"
	"sync"
	"time"
)

// ConnectTime is a little longer than the default dial timeout of go-redis and rueidis.
const ConnectTime = 6 * time.Second

// trialLasts is how long the result of a trial is reused.
const trialLasts = 250 * time.Millisecond

// A Trial tries a new connection on behalf of all calls of a client, so that the number of such connections does not
// grow with the number of calls. The zero value is ready for use, and is safe for concurrent use.
type Trial struct {
	mu      sync.Mutex
	running chan struct{} // closed when the running trial ends; nil if none is running; guarded by mu
	err     error         // the result of the latest trial; guarded by mu
	ended   time.Time     // guarded by mu
}

// Run calls try with the values of ctx, unless a trial is running or has just ended. It blocks until the trial has
// ended, even if ctx ends first, and returns the result.
func (t *Trial) Run(ctx context.Context, try func(context.Context) error) error {
	<-t.Begin(ctx, try)
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.err
}

// Begin starts a trial if one is due. It returns a channel that is closed when the latest trial has ended. A trial that
// panics has found no obstacle, so its result is nil.
func (t *Trial) Begin(ctx context.Context, try func(context.Context) error) <-chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.running != nil {
		return t.running
	}
	done := make(chan struct{})
	if time.Since(t.ended) < trialLasts {
		close(done)
		return done
	}
	t.running = done
	go func() {
		defer close(done)
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), ConnectTime)
		defer cancel()
		err := Or(func() error { return try(ctx) }, nil)
		t.mu.Lock()
		defer t.mu.Unlock()
		t.running, t.err, t.ended = nil, err, time.Now()
	}()
	return done
}

// SucceededWithin reports whether the latest trial has found no obstacle, at most so long ago.
func (t *Trial) SucceededWithin(d time.Duration) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.err == nil && time.Since(t.ended) <= d
}

// Err returns the result of the latest trial, or nil if that result is outdated.
func (t *Trial) Err() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if time.Since(t.ended) > 2*trialLasts { // the result must last until the next trial has ended
		return nil
	}
	return t.err
}
