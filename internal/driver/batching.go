package driver

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redlatch/redlatch/internal/aside"
	"github.com/redlatch/redlatch/pool"
)

// A Batcher is a client that can send several commands in one write.
type Batcher interface {
	pool.Subscriber

	// DoAll sends the commands of a batch in one write, and returns one result for each command. The caller never
	// cancels ctx. If the client supports timeouts, DoAll returns within the timeout.
	//
	// Right before the write, DoAll calls the begin function. If that function returns an error, DoAll sends nothing.
	// Such an error matches [pool.ErrClosed]. The function succeeds at most once, which prevents the client library
	// from resending the commands by itself.
	DoAll(ctx context.Context, timeout time.Duration, commands [][]any, begin func() error) []Result
}

// A Result is the result of one command. [pool.Commander] describes the possible errors.
type Result struct {
	Reply any
	Err   error
}

// maxBatch is the maximum size of a batch in bytes. It limits how many calls are affected if a
// connection breaks.
const maxBatch = 16 << 10

// maxBatches is the maximum number of batches in progress. Full batches do not count towards this
// limit. When the limit is reached, the next batch waits, and further calls join it until it is full.
const maxBatches = 16

type batching struct {
	Batcher
	calls atomic.Int32  // the number of calls of Do in progress
	slots chan struct{} // one element for each batch in progress that is not full
	aside aside.Group

	mu   sync.Mutex
	next *batch // the batch that further calls join, or nil; guarded by mu
}

// Batching returns a Commander that sends the commands of concurrent calls in batches. A call that is the only one in
// progress goes directly to b.Do.
func Batching(b Batcher) pool.Subscriber {
	return &batching{Batcher: b, slots: make(chan struct{}, maxBatches)}
}

// A batch contains the commands of several calls.
type batch struct {
	ctx      context.Context // the context of the first call, without its cancellation
	deadline time.Time
	timeout  time.Duration // the timeout of the first call
	size     int
	commands [][]any
	full     chan struct{} // closed when no further call can join

	mu      sync.Mutex
	begun   bool // the commands may have been sent; guarded by mu
	givenUp bool // a caller gave up before the write, so the batch must not be sent; guarded by mu

	done    chan struct{}
	results []Result // the results of the commands; written before done is closed
}

// Do implements [pool.Commander].
func (t *batching) Do(ctx context.Context, timeout time.Duration, args ...any) (reply any, resent bool, err error) {
	defer t.calls.Add(-1)
	// All commands that acquire, extend, release or check a lock have at least four elements in args. Shorter commands
	// are rare, and some drivers cannot send them in a batch.
	if t.calls.Add(1) == 1 || timeout == 0 || ctx.Err() != nil || len(args) < 4 || Size(args) > maxBatch/4 {
		return t.Batcher.Do(ctx, timeout, args...)
	}
	deadline := time.Now().Add(timeout)
	b, i := t.join(ctx, deadline, timeout, args)
	select {
	case <-b.done:
	case <-ctx.Done():
		return nil, false, b.giveUp(ctx.Err())
	}
	r := b.results[i]
	if r.Err == nil {
		return r.Reply, false, nil
	}
	left := time.Until(deadline)
	if left <= 0 || !errors.Is(r.Err, pool.ErrClosed) {
		return nil, false, b.giveUp(r.Err)
	}
	reply, resent, err = t.Batcher.Do(ctx, left, args...)
	return reply, resent || b.begun && !ReadOnly(r.Err), err
}

// Size returns the approximate size of a command in bytes.
func Size(args []any) int {
	n := 0
	for _, arg := range args {
		s, _ := arg.(string)
		n += 16 + len(s)
	}
	return n
}

// join adds a command to the next batch, and returns the batch and the index of the command.
func (t *batching) join(ctx context.Context, deadline time.Time, timeout time.Duration, args []any) (*batch, int) {
	size := Size(args)
	t.mu.Lock()
	defer t.mu.Unlock()
	b := t.next
	if b == nil || !b.fits(deadline, timeout, size) {
		if b != nil {
			close(b.full)
		}
		b = &batch{ctx: context.WithoutCancel(ctx), deadline: deadline, timeout: timeout, full: make(chan struct{}), done: make(chan struct{})}
		t.next = b
		go t.run(b)
	}
	b.size += size
	b.commands = append(b.commands, args)
	return b, len(b.commands) - 1
}

// fits reports whether another call can join the batch. The call's command must fit within maxBatch, and its deadline
// must be close to the deadline of the batch.
func (b *batch) fits(deadline time.Time, timeout time.Duration, size int) bool {
	return b.size+size <= maxBatch && deadline.Sub(b.deadline).Abs() <= timeout/128
}

// run sends a batch.
func (t *batching) run(b *batch) {
	ctx, cancel := context.WithDeadline(b.ctx, b.deadline)
	defer cancel()
	runtime.Gosched() // lets other goroutines join the batch first
	select {
	case t.slots <- struct{}{}:
		defer func() { <-t.slots }()
	case <-b.full:
	case <-ctx.Done():
	}
	t.mu.Lock()
	if t.next == b {
		t.next = nil
	}
	t.mu.Unlock()
	results, err := aside.Run(ctx, &t.aside, nil, func() ([]Result, error) {
		left := max(time.Until(b.deadline), 1) // 0 would mean no timeout
		return t.DoAll(b.ctx, left, b.commands, b.begin), nil
	}, func([]Result) {})
	if err != nil {
		results = slices.Repeat([]Result{{Err: b.giveUp(pool.NoAnswer(b.timeout))}}, len(b.commands))
	}
	b.results = results
	close(b.done)
}

// begin is called before each attempt to send the batch. It returns an error if the batch must not
// be sent.
func (b *batch) begin() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case b.begun:
		return Closed(errors.New("a reply was lost, or the server could not reply yet"))
	case b.givenUp, !time.Now().Before(b.deadline):
		return Closed(errors.New("a call of the batch was cancelled"))
	}
	b.begun = true
	return nil
}

// giveUp is called when one call of the batch fails with err. If the batch may have been sent already, giveUp returns
// err unchanged. Otherwise, it prevents the batch from being sent, and wraps err so that it matches [pool.ErrNotSent].
func (b *batch) giveUp(err error) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.begun {
		return err
	}
	b.givenUp = true
	return pool.NotSent(err)
}
