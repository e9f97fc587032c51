//go:build unix

package hold

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"strings"
	"sync"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/cmd/redlatch/internal/terminal"
	"github.com/redlatch/redlatch/cmd/redlatch/internal/wording"
	"github.com/redlatch/redlatch/internal/private"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/quorum"
)

// A waiter monitors the servers while Run waits for the lock. If too many servers fail, and do not recover within
// Config.Expiry, the waiter makes Run give up. A standby does not give up, because all hosts would drop the job together.
type waiter struct {
	Config
	ctx      context.Context // the context of the call that acquires the lock
	cancel   context.CancelCauseFunc
	detach   func() bool // keeps a later signal from ending ctx, which would shorten the wait for the release
	start    time.Time
	progress *progress // nil if Run does not wait

	mu          sync.Mutex
	ended       bool        // the wait has ended; guarded by mu
	errs        []error     // an error for each failing server, and nil for each other server; guarded by mu
	quorumTimer *time.Timer // cancels ctx when it fires; nil while enough servers work; guarded by mu
	lineShown   bool        // the terminal shows a status line; guarded by mu
	warned      bool        // the user was warned about a conflicting configuration; guarded by mu
	takeover    time.Time   // when a standby starts the command; zero unless it holds the lock; guarded by mu

	pauses        []pause // of each server; guarded by mu
	pauseReported bool    // guarded by mu
}

// newWaiter returns a waiter. Call it when the wait for the lock begins.
func (c Config) newWaiter(ctx context.Context) *waiter {
	n := len(c.Servers.Servers)
	w := &waiter{Config: c, start: time.Now(), errs: make([]error, n), pauses: make([]pause, n)}
	w.ctx, w.cancel = context.WithCancelCause(context.WithoutCancel(ctx))
	w.detach = context.AfterFunc(ctx, func() { w.cancel(context.Cause(ctx)) })
	if c.Wait != 0 {
		w.progress = w.watchProgress()
	}
	return w
}

// end stops the waiter and removes the line that shows the progress. Call it when the call that acquires the lock
// has returned.
func (w *waiter) end() {
	w.detach()
	w.stopWatching()
}

// stopWatching is like end, but a signal still cancels ctx.
func (w *waiter) stopWatching() {
	w.mu.Lock()
	w.ended = true
	if w.quorumTimer != nil {
		w.quorumTimer.Stop()
	}
	w.mu.Unlock()
	w.progress.end()
}

// onEvent is the hook that receives the lock's events. It warns the user if another client has a conflicting
// configuration, and reports the start delay.
func (w *waiter) onEvent(_ context.Context, e redlatch.Event) {
	switch {
	case e.Kind == redlatch.ConfigurationConflict:
		w.warnOfConflict(e.Err)
	case w.Once > 0: // the wait does not end with Acquired, because a standby that loses the lock stands by again
		w.followTakeover(e)
	case e.Kind == redlatch.Acquired: // like Delaying, this event comes from the goroutine of Run
		w.stopWatching() // from now on, the renewal judges the servers
	case e.Kind == redlatch.Delaying:
		w.progress = w.countDown(e.Delay)
	}
}

// followTakeover updates w.takeover after an event.
func (w *waiter) followTakeover(e redlatch.Event) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch e.Kind {
	case redlatch.Delaying:
		w.takeover = time.Now().Add(e.Delay)
	case redlatch.Lost:
		w.takeover = time.Time{}
	}
}

// warnOfConflict prints the error of a ConfigurationConflict event, but only once.
func (w *waiter) warnOfConflict(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.warned {
		w.warned = true
		w.printf("%v; run redlatch check for a report", w.Servers.Explain(err))
	}
}

// observeServers is an option that makes the lock call w.observe. The events of a hook are not enough: a server that
// restarts fails only once, although it first refuses connections and then waits for the restart guard.
func (w *waiter) observeServers(m private.Mutex) { m.Terms().Observe = w.observe }

// watchful is an option that protects the command after a restart, as Lead is.
func watchful(m private.Mutex) { m.Terms().Watchful = true }

// observe records the current failure of a server, or nil.
func (w *waiter) observe(server int, failure error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.ended || w.ctx.Err() != nil { // keep the failures that have ended the wait
		return
	}
	w.errs[server], w.pauses[server] = failure, pause{}
	if errors.Is(failure, pool.ErrQuarantined) { // the server works, but restarted too recently to grant locks
		w.errs[server], w.pauses[server] = nil, pauseOf(failure)
	}
	if !w.pauseReported && w.Wait != 0 && w.pauseLeft() > 0 {
		time.AfterFunc(reportDelay, w.reportPause) // the other servers answer in the meantime
	}
	switch noQuorum := w.noQuorum(); {
	case !noQuorum && w.quorumTimer != nil:
		w.quorumTimer.Stop()
		w.quorumTimer = nil
	case noQuorum && w.quorumTimer == nil && w.Wait != 0:
		timer := time.AfterFunc(w.patience(), func() { w.cancel(ErrNoQuorum) })
		w.quorumTimer = timer
		time.AfterFunc(reportDelay, func() { w.reportNoQuorum(timer) })
	}
}

// forever is a time that does not pass.
const forever time.Duration = math.MaxInt64

// patience returns for how long too few servers may work before the waiter makes Run give up.
func (w *waiter) patience() time.Duration {
	if w.Once > 0 {
		return forever
	}
	return w.Expiry
}

// reportDelay is how long redlatch waits before it prints that too few servers can grant the lock. The delay avoids
// reporting a failure twice: if retrying cannot help, Run gives up during the delay and returns the failure as its
// error.
const reportDelay = 100 * time.Millisecond

// reportNoQuorum prints that too few servers can grant the lock, unless the wait has ended or enough servers work
// again.
func (w *waiter) reportNoQuorum(timer *time.Timer) {
	w.mu.Lock()
	defer w.mu.Unlock()
	limit := w.patience()
	if w.Wait > 0 { // a silent server has already used up a part of the time
		limit = min(limit, w.Wait-time.Since(w.start).Truncate(time.Second))
	}
	switch {
	case w.ended, w.quorumTimer != timer, limit <= 0:
	case limit == forever:
		w.printf("%v; retrying", w.reason())
	default:
		w.printf("%v; retrying for %s", w.reason(), wording.Duration(limit))
	}
}

// printf writes a line to Err. The caller holds mu.
func (w *waiter) printf(format string, args ...any) {
	if w.lineShown {
		io.WriteString(w.Terminal, terminal.ClearLine)
	}
	fmt.Fprintln(w.Err, "redlatch: "+strings.TrimPrefix(fmt.Sprintf(format, args...), "redlatch: "))
}

// noQuorum reports whether so many servers are failing that the rest cannot grant the lock. The caller holds mu.
func (w *waiter) noQuorum() bool { return w.blocks(w.failing()) }

// failing returns the servers that are failing. The caller holds mu.
func (w *waiter) failing() (servers quorum.Set) {
	for i, err := range w.errs {
		if err != nil {
			servers = servers.With(i)
		}
	}
	return servers
}

// blocks reports whether the lock cannot be acquired without the given servers.
func (w *waiter) blocks(servers quorum.Set) bool {
	return w.Servers.Rule().Judge(quorum.Votes{No: servers}) == quorum.Lost
}

// reason returns an error that names the failing servers. The caller holds mu.
func (w *waiter) reason() error {
	return fmt.Errorf("%w: %s", ErrNoQuorum, w.Servers.ErrorTexts(w.errs))
}

// errorOf returns the error that Run must return after redlatch.Locker.Hold has returned err.
func (w *waiter) errorOf(err error) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	cause := context.Cause(w.ctx)
	switch {
	case cause != nil && cause != ErrNoQuorum: // the caller's context is done
		return cause
	case errors.Is(err, redlatch.ErrLost): // during the delay before the command
		return fmt.Errorf("%w: %w", ErrNotStarted, w.Servers.Explain(err))
	case w.noQuorum() && (errors.Is(err, redlatch.ErrNoQuorum) || !errors.Is(err, redlatch.ErrConfig)):
		return w.reason()
	}
	return w.Servers.Explain(err)
}
