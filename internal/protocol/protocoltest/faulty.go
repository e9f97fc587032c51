// Package protocoltest contains the conformance tests that each driver must pass. It also provides a
// node that can fail on demand, a simple Redis server, and a proxy, for use in other tests.
package protocoltest

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/scope"
	"github.com/redlatch/redlatch/pool"
)

// A Faulty is a node that fails on demand. Use it to test how a program reacts to failures of a
// lock server. A Faulty is safe for concurrent use, and can be used in a testing/synctest bubble.
//
// To simulate a restart that loses all data, wrap a memory.Node and call its Clear method.
type Faulty struct {
	inner     pool.Pool
	unbounded bool

	mu           sync.Mutex
	requests     []protocol.Request // guarded by mu
	hung         bool               // guarded by mu
	pending      []*delivery        // requests that have arrived while the node hung; guarded by mu
	lost         []*delivery        // requests whose replies were lost; guarded by mu
	refusal      error              // guarded by mu
	lose         int                // the number of replies to lose; guarded by mu
	breaks       int                // the number of connections to break; guarded by mu
	requestDelay time.Duration      // the delay of requests; guarded by mu
	answerDelay  time.Duration      // the delay of answers; guarded by mu

	listening         []context.CancelCauseFunc // the functions that end the calls of Listen; guarded by mu
	listenErr         error                     // the error of all calls of Listen, or nil; guarded by mu
	dropNotifications bool                      // notifications are dropped; guarded by mu
}

var (
	_ protocol.Bounded  = (*Faulty)(nil)
	_ protocol.Listener = (*Faulty)(nil)
)

// Wrap returns a node that passes requests to p. The node works normally until a method of Faulty
// makes it fail.
func Wrap(p pool.Pool) *Faulty { return &Faulty{inner: p} }

// WrapUnbounded is like Wrap, but the node ignores contexts and timeouts, as some drivers do.
func WrapUnbounded(p pool.Pool) *Faulty { return &Faulty{inner: p, unbounded: true} }

// Hang makes the node store requests without answering them. The node then behaves like a server
// whose process is stopped. Calls return when their context is done or their timeout has passed.
//
// A test that calls Hang in a testing/synctest bubble must also call [Faulty.Resume], for example
// with defer. Otherwise, a release keeps waiting for the node, and the test panics at its end.
func (f *Faulty) Hang() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.hung = true
}

// Resume ends the effect of Hang. The stored requests take effect in reverse order, to simulate
// that a real server can execute requests from different connections in any order. Calls that are
// still waiting receive their answers. Calls whose replies were dropped because of LoseReplies fail
// with [pool.ErrClosed].
func (f *Faulty) Resume() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.hung = false
	slices.Reverse(f.pending)
	for _, d := range f.pending {
		f.serve(d)
	}
	for _, d := range f.lost {
		d.result <- result{err: pool.ErrClosed}
	}
	f.pending, f.lost = nil, nil
}

// Refuse makes each call of Ask fail immediately with err, without sending the request. The node
// then behaves like a server that refuses connections. If err is nil, the node accepts requests
// again.
func (f *Faulty) Refuse(err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.refusal = err
}

// LoseReplies makes the node execute the next n requests without sending the replies.
func (f *Faulty) LoseReplies(n int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.lose = n
}

// Break makes the next n calls of Ask fail with [pool.ErrClosed] after the request was sent. These
// requests still take effect.
func (f *Faulty) Break(n int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.breaks = n
}

// Delay sets how long each request takes to reach the node, and how long each answer takes to
// return.
func (f *Faulty) Delay(request, answer time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.requestDelay, f.answerDelay = request, answer
}

// FailListen makes all current and future calls of Listen fail with err. If err is nil, Listen works
// again.
func (f *Faulty) FailListen(err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.listenErr = err
	if err == nil {
		return
	}
	for _, end := range f.listening {
		end(err)
	}
	f.listening = nil
}

// DropNotifications sets whether the node drops all notifications.
func (f *Faulty) DropNotifications(drop bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.dropNotifications = drop
}

// Listen implements [protocol.Listener]. It delays notifications in the same way as answers: see
// [Faulty.Delay].
func (f *Faulty) Listen(ctx context.Context, inbox string, up func(), handed func(value string)) error {
	l, ok := f.inner.(protocol.Listener)
	if !ok {
		return protocol.ErrNoNotifications
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	f.mu.Lock()
	listenErr := f.listenErr
	f.listening = append(f.listening, cancel)
	f.mu.Unlock()
	if listenErr != nil {
		return listenErr
	}
	l.Listen(ctx, inbox, up, func(value string) {
		f.mu.Lock()
		drop, delay := f.dropNotifications, f.answerDelay
		f.mu.Unlock()
		if drop {
			return
		}
		if delay <= 0 {
			handed(value)
			return
		}
		select {
		case <-time.After(delay):
			handed(value)
		case <-ctx.Done():
		}
	})
	return context.Cause(ctx)
}

// Requests returns all requests that Ask has received so far, including refused ones.
func (f *Faulty) Requests() []protocol.Request {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.requests)
}

// ClearRequests clears the list that Requests returns.
func (f *Faulty) ClearRequests() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.requests = nil
}

// Bounded implements [protocol.Bounded].
func (f *Faulty) Bounded() bool { return !f.unbounded }

// delivery is a request with its answer.
type delivery struct {
	req    protocol.Request
	read   func() error // replaces the request, unless it is nil
	result chan result  // buffered, because the caller may have returned
	delay  time.Duration
	lost   bool
}

type result struct {
	answer protocol.Answer
	err    error
}

// Ask implements [pool.Pool].
func (f *Faulty) Ask(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
	if err := req.Validate(); err != nil {
		return protocol.Answer{}, err
	}
	return f.send(ctx, req, nil)
}

// send passes req to the node, subject to the faults. If read is not nil, the node calls it instead of serving req.
func (f *Faulty) send(ctx context.Context, req protocol.Request, read func() error) (protocol.Answer, error) {
	if ctx.Err() != nil && !f.unbounded {
		return protocol.Answer{}, protocol.NotSent(ctx.Err())
	}
	f.mu.Lock()
	if read == nil {
		f.requests = append(f.requests, req)
	}
	if f.refusal != nil {
		defer f.mu.Unlock()
		return protocol.Answer{}, protocol.NotSent(f.refusal)
	}
	d := &delivery{req: req, read: read, result: make(chan result, 1), delay: f.answerDelay, lost: f.lose > 0}
	if d.lost {
		f.lose--
	}
	if f.requestDelay > 0 {
		time.AfterFunc(f.requestDelay, func() {
			f.mu.Lock()
			defer f.mu.Unlock()
			f.arrive(d)
		})
	} else {
		f.arrive(d)
	}
	broken := f.breaks > 0
	if broken {
		f.breaks--
	}
	f.mu.Unlock()
	if broken {
		return protocol.Answer{}, pool.ErrClosed
	}
	return f.wait(ctx, d)
}

// arrive handles a request that has reached the node. The caller holds mu.
func (f *Faulty) arrive(d *delivery) {
	if f.hung {
		f.pending = append(f.pending, d)
		return
	}
	f.serve(d)
}

// serve executes a request.
func (f *Faulty) serve(d *delivery) {
	var answer protocol.Answer
	var err error
	if d.read != nil {
		err = d.read()
	} else {
		answer, err = f.inner.Ask(context.Background(), d.req)
	}
	if d.lost {
		f.lost = append(f.lost, d)
		return
	}
	if d.delay > 0 {
		time.AfterFunc(d.delay, func() { d.result <- result{answer, err} })
		return
	}
	d.result <- result{answer, err}
}

func (f *Faulty) wait(ctx context.Context, d *delivery) (protocol.Answer, error) {
	if f.unbounded {
		r := <-d.result
		return r.answer, r.err
	}
	var timeout <-chan time.Time // nil if there is no timeout
	if d.req.Timeout > 0 {
		timer := time.NewTimer(d.req.Timeout)
		defer timer.Stop()
		timeout = timer.C
	}
	select {
	case r := <-d.result:
		return r.answer, r.err
	default:
	}
	select {
	case r := <-d.result:
		return r.answer, r.err
	case <-ctx.Done():
		if r, ok := scope.AwaitReply(ctx, d.result); ok {
			return r.answer, r.err
		}
		return protocol.Answer{}, ctx.Err()
	case <-timeout:
		return protocol.Answer{}, protocol.NoAnswer(d.req.Timeout)
	}
}
