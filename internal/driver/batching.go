package driver

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redlatch/redlatch/internal/driver/aside"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/reworded"
	"github.com/redlatch/redlatch/internal/scope"
	"github.com/redlatch/redlatch/pool"
)

// A Batcher is a client that can send several commands in one write.
type Batcher interface {
	protocol.Subscriber
	protocol.Starter
	Pause()
	Paused() bool
	HidesResends() bool // see [protocol.Redis]; likewise ReadTimeout
	ReadTimeout() time.Duration

	// DoAll sends the commands of a batch in one write, and returns one result for each command. The caller never
	// cancels ctx. If the client supports timeouts, DoAll returns within the timeout.
	//
	// DoAll calls [Outgoing.Begin] for each command, as late as it can be sure that the command is still unsent. If
	// Begin fails, the result of that command is ignored.
	DoAll(ctx context.Context, timeout time.Duration, commands []*Outgoing) []Result
}

// A Result is the result of one command. [protocol.Commander] describes the possible errors.
type Result struct {
	Reply  any
	Err    error
	Resent bool // the client library may have sent the command more than once
}

// maxBatch is the maximum size of a batch in bytes. It limits how many calls are affected if a
// connection breaks.
const maxBatch = 16 << 10

// maxBatches is the number of batches in progress from which the next batch waits, so that further calls can join it.
// The batch waits until another batch returns, or until no further call can join.
const maxBatches = 16

const (
	// A batch takes at least minBatched of the largest commands. Larger commands travel alone.
	minBatched = 4

	// usualBatch limits the room that a new batch reserves for commands.
	usualBatch = 64

	// windowsPerTimeout makes a window less than 1 % of the timeout, so that a shared deadline hardly changes that of a call.
	windowsPerTimeout = 128
)

// window returns by how much the deadlines of the calls in one batch can differ. A batch waits no longer than its
// window, because later calls with the same timeout cannot join.
func window(timeout time.Duration) time.Duration { return timeout / windowsPerTimeout }

// briefWait is how long [batching.Start] waits for a batch. All calls of a batch share the timer.
const briefWait = 50 * time.Millisecond

type batching struct {
	Batcher
	state *State
	calls atomic.Int32  // the number of commands in progress
	slots chan struct{} // one element for each of the first maxBatches batches in progress

	mu   sync.Mutex
	next *batch // the batch that further calls join, or nil; guarded by mu
}

var _ protocol.Starter = (*batching)(nil)

// Batching returns a Commander that sends the commands of concurrent calls in batches. A call that is the only one in
// progress goes directly to b.Do.
func Batching(b Batcher, state *State) protocol.Subscriber {
	return &batching{Batcher: b, state: state, slots: make(chan struct{}, maxBatches)}
}

// A batch contains the commands of several calls.
type batch struct {
	ctx      context.Context // the context of the first call, without its cancellation
	deadline time.Time
	timeout  time.Duration // the timeout of the first call
	size     int
	commands []*Outgoing
	full     chan struct{} // closed when no further call can join

	inside context.Context // ends when the client library has returned the batch
	left   context.CancelFunc

	brief   chan struct{} // closed after done, or when the batch is as old as briefWait
	done    chan struct{}
	results []Result // the results of the commands; written before done is closed
	late    bool     // the deadline has passed; written before done is closed
}

// Rehashes implements [protocol.Rehasher]. There is no such method for [protocol.Limited], because the number of connections
// does not limit the commands in batches.
func (t *batching) Rehashes() bool {
	r, ok := t.Batcher.(protocol.Rehasher)
	return ok && r.Rehashes()
}

// Detour implements [protocol.Detourer]. A detour never joins a batch, which would take a single connection.
func (t *batching) Detour() protocol.Commander {
	if d, ok := t.Batcher.(protocol.Detourer); ok {
		return d.Detour()
	}
	return t.Batcher
}

// Do implements [protocol.Commander].
func (t *batching) Do(ctx context.Context, timeout time.Duration, args ...any) (reply any, resent bool, err error) {
	defer t.calls.Add(-1)
	if t.calls.Add(1) == 1 || timeout == 0 || ctx.Err() != nil || !batchable(ctx, args) {
		return t.Batcher.Do(ctx, timeout, args...)
	}
	return t.wait(ctx, t.join(ctx, timeout, args))
}

// Start implements [protocol.Starter].
func (t *batching) Start(ctx context.Context, timeout, wait time.Duration, args []any) (reply any, finish protocol.Finish) {
	if wait < briefWait || ctx.Err() != nil {
		return nil, postpone(t.Do, timeout, args)
	}
	if t.calls.Add(1) > 1 && batchable(ctx, args) {
		reply, finish = t.startInBatch(ctx, timeout, args)
	} else {
		reply, finish = t.Batcher.Start(ctx, timeout, wait, args)
	}
	if finish == nil {
		t.calls.Add(-1)
		return reply, nil
	}
	rest := finish
	return nil, func(ctx context.Context) (any, bool, error) {
		defer t.calls.Add(-1)
		return rest(ctx)
	}
}

// startInBatch implements Start for a command that joins a batch.
func (t *batching) startInBatch(ctx context.Context, timeout time.Duration, args []any) (any, protocol.Finish) {
	m := t.join(ctx, timeout, args)
	if done := ctx.Done(); done == nil {
		<-m.batch.brief
	} else {
		select {
		case <-m.batch.brief:
		case <-done:
		}
	}
	select {
	case <-m.batch.done:
		if r := &m.batch.results[m.index]; r.Err == nil && !r.Resent {
			return r.Reply, nil
		}
	default:
	}
	return nil, func(ctx context.Context) (any, bool, error) { return t.wait(ctx, m) }
}

// batched is a command that has joined a batch.
type batched struct {
	Outgoing
	batch    *batch
	index    int
	deadline time.Time
}

// wait returns the results of Do for a command in a batch.
func (t *batching) wait(ctx context.Context, command *batched) (reply any, resent bool, err error) {
	b := command.batch
	select {
	case <-b.done:
	case <-ctx.Done():
		if _, ok := scope.Overtaken(ctx); ok {
			command.withdraw()
		}
		if _, ok := scope.AwaitReply(ctx, b.done); !ok {
			return nil, false, t.giveUp(command, ctx.Err())
		}
	}
	r := b.results[command.index]
	if r.Err == nil {
		return r.Reply, r.Resent, nil
	}
	err = t.giveUp(command, b.explain(r.Err))
	left := time.Until(command.deadline)
	switch {
	case errors.Is(err, pool.ErrClientClosed): // only Do checks whether that is true
		left = max(left, 1)
	case left > 0 && hidesReply(err): // the reply might belong to another command of the batch, so ask again alone
	case left <= 0 || !errors.Is(err, pool.ErrClosed) || t.Paused():
		return nil, r.Resent, err
	}
	byReplica := ReadOnly(err) && !hidesReply(err)
	executed := r.Resent || (!errors.Is(err, pool.ErrNotSent) && !byReplica)
	reply, resent, err = t.Batcher.Do(ctx, left, command.Args...)
	return reply, resent || executed, err
}

// hidesReply reports whether a driver's error quotes the reply to any command.
func hidesReply(err error) bool {
	if errors.Is(err, pool.ErrNotSent) || errors.Is(err, pool.ErrClosed) || errors.As(err, new(*pool.ServerError)) {
		return false
	}
	return reworded.Refusal(err) != "" || reworded.Null(err) || ReadOnly(err)
}

// explain converts the timeouts among the errors of a batch that is done.
func (b *batch) explain(err error) error {
	if b.late && !errors.As(err, new(*pool.ServerError)) {
		return Because(err, protocol.NoAnswer(b.timeout))
	}
	return OwnTimeout(err)
}

// giveUp is like [Outgoing.GiveUp], but also records that the client library might still send the command.
func (t *batching) giveUp(command *batched, err error) error {
	if inside := command.batch.inside; inside.Err() == nil {
		context.AfterFunc(inside, t.state.abandon(command.Args))
	}
	return command.GiveUp(err)
}

// batchable reports whether a command is small, and is a SET NX or a script. Other commands are rare. An
// awaited command travels alone, because the end of its context must reach the client.
func batchable(ctx context.Context, args []any) bool {
	return SetNXOrScript(args) && Size(args) <= maxBatch/minBatched && !scope.IsAwaited(ctx)
}

// join adds a command to the next batch.
func (t *batching) join(ctx context.Context, timeout time.Duration, args []any) *batched {
	m, size := &batched{Outgoing: Outgoing{Args: args}, deadline: time.Now().Add(timeout)}, Size(args)
	t.mu.Lock()
	defer t.mu.Unlock()
	b := t.next
	if b == nil || !b.fits(m.deadline, timeout, size) {
		if b != nil {
			close(b.full)
		}
		b = &batch{
			ctx: context.WithoutCancel(ctx), deadline: m.deadline, timeout: timeout,
			commands: make([]*Outgoing, 0, min(t.calls.Load(), usualBatch)),
			full:     make(chan struct{}), brief: make(chan struct{}), done: make(chan struct{}),
		}
		b.inside, b.left = context.WithCancel(context.Background())
		t.next = b
		go t.run(b)
	}
	m.batch, m.index = b, len(b.commands)
	b.size += size
	b.commands = append(b.commands, &m.Outgoing)
	return m
}

// fits reports whether another call can join the batch. The call's command must fit within maxBatch, and its deadline
// must be close to the deadline of the batch.
func (b *batch) fits(deadline time.Time, timeout time.Duration, size int) bool {
	return b.size+size <= maxBatch && deadline.Sub(b.deadline).Abs() <= window(timeout)
}

// gather lets other goroutines run for as long as they join b.
func (t *batching) gather(b *batch) {
	for joined := 0; ; {
		runtime.Gosched()
		t.mu.Lock()
		before, closed := joined, t.next != b
		joined = len(b.commands)
		t.mu.Unlock()
		if closed || joined == before {
			return
		}
	}
}

// run sends a batch.
func (t *batching) run(b *batch) {
	ctx, cancel := context.WithDeadline(b.ctx, b.deadline)
	defer cancel()
	late := time.AfterFunc(briefWait, func() { close(b.brief) })
	t.gather(b)
	select {
	case t.slots <- struct{}{}:
		defer func() { <-t.slots }()
	case <-b.full:
	case <-time.After(window(b.timeout)):
	}
	t.mu.Lock()
	if t.next == b {
		t.next = nil
	}
	t.mu.Unlock()
	results, err := aside.Run(ctx, func() ([]Result, error) {
		defer b.left()
		left := max(time.Until(b.deadline), 1) // 0 would mean no timeout
		return t.DoAll(b.ctx, left, b.commands), nil
	}, func([]Result) {})
	if err != nil {
		results = slices.Repeat([]Result{{Err: protocol.NoAnswer(b.timeout)}}, len(b.commands))
	}
	b.results, b.late = results, Ended(ctx)
	close(b.done)
	if late.Stop() {
		close(b.brief)
	}
}
