package driver

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"time"

	"github.com/redlatch/redlatch/pool"
)

const (
	// connectTime is how long the client may connect after a request has given up. It is the default dial timeout of
	// go-redis and rueidis.
	connectTime = 5 * time.Second

	// reloadPause is the minimum time between two reloads of a cluster's slots.
	reloadPause = time.Second

	// The idle connections are closed if a detour is unanswered for closeDelay, but at most once in closePause.
	closeDelay = 350 * time.Millisecond
	closePause = 2 * time.Second
)

// A Recovery helps a client to reach its server after requests have failed. The zero value is ready for use, and is
// safe for concurrent use.
//
// A client abandons a handshake together with its command. If the handshake takes longer than each call, no call ever
// succeeds. After a request has given up, a Recovery therefore connects in the background, with a request that changes
// nothing. The abandoned command cannot do that job, because it must not be sent after its call has returned.
type Recovery struct {
	// Reload makes the client reload the slots of its Redis Cluster. It is nil for other clients.
	Reload func(context.Context)

	// CloseIdle closes the client's idle connections, so that the next command dials. It may be nil. Probes could occupy
	// these connections instead, but go-redis keeps such commands until ReadTimeout, and its hooks would see them all fail.
	CloseIdle func(context.Context)

	PoolSize int // see [pool.Sized]

	own    recoveryState
	shared *recoveryState // replaces own, unless it is nil
}

// A recoveryState records the tasks that are running in the background.
type recoveryState struct {
	connecting        atomic.Bool
	reloads, closings limiter
}

// Share makes the limits of r apply to all Recoveries with the same State together. Call it before Ask.
func (r *Recovery) Share(s *State) { r.shared = &s.recovery }

// Idle returns the number of idle connections that probes must occupy. The function counts the client's connections.
func (r *Recovery) Idle(count func() int) int {
	if r.CloseIdle != nil {
		return 0
	}
	return count()
}

// Ask passes req to the given function, which is the Ask method of a pool.
func (r *Recovery) Ask(ctx context.Context, req pool.Request, ask func(context.Context, pool.Request) (pool.Answer, error)) (pool.Answer, error) {
	if ctx.Err() != nil {
		return ask(ctx, req)
	}
	s := cmp.Or(r.shared, &r.own)
	if req.Detour { // the server is silent
		s.reloads.run(ctx, r.Reload, reloadPause)
		silent := time.AfterFunc(min(req.Timeout/4, closeDelay), func() { s.closings.run(ctx, r.CloseIdle, closePause) })
		defer silent.Stop()
	}
	a, err := ask(ctx, req)
	if err != nil {
		r.failed(ctx, &req, err, ask)
	}
	return a, err
}

// failed starts the tasks that help after req has failed with err. The last argument is the Ask method of a pool.
func (r *Recovery) failed(ctx context.Context, req *pool.Request, err error, ask func(context.Context, pool.Request) (pool.Answer, error)) {
	s := cmp.Or(r.shared, &r.own)
	if masterMayBeGone(err) {
		s.reloads.run(ctx, r.Reload, reloadPause) // go-redis up to v9.23 keeps dialling a dead master for a minute
	}
	if !req.Detour && r.shouldConnect(err) && s.connecting.CompareAndSwap(false, true) {
		check := pool.Request{Op: pool.Check, Name: req.Name, Value: req.Value} // without a Timeout, it joins no batch
		go func() {
			defer s.connecting.Store(false)
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), connectTime)
			defer cancel()
			ask(ctx, check)
		}()
	}
}

// shouldConnect reports whether a request might have given up while the client was connecting. The client's only
// connection is not spent on a guess.
func (r *Recovery) shouldConnect(err error) bool {
	gaveUp := errors.Is(err, pool.ErrNoAnswer) || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)
	return gaveUp && (r.PoolSize != 1 || errors.Is(err, pool.ErrNotSent))
}

// masterMayBeGone reports whether a request might have failed because its server has died or is cut off.
func masterMayBeGone(err error) bool {
	var refusal *pool.ServerError
	if errors.As(err, &refusal) {
		return strings.HasPrefix(refusal.Message, "CLUSTERDOWN")
	}
	return !errors.Is(err, context.Canceled)
}

// A limiter runs a task in the background, one at a time.
type limiter struct{ busy atomic.Bool }

// run starts the task, unless the task is nil, is running, or has ended less than the given pause ago.
func (l *limiter) run(ctx context.Context, task func(context.Context), pause time.Duration) {
	if task == nil || !l.busy.CompareAndSwap(false, true) {
		return
	}
	go func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), connectTime)
		defer cancel()
		task(ctx)
		time.AfterFunc(pause, func() { l.busy.Store(false) })
	}()
}
