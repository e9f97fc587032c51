//go:build unix

// Package hold acquires a lock, and runs a command while it holds the lock.
package hold

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/cmd/redlatch/internal/program"
	"github.com/redlatch/redlatch/cmd/redlatch/internal/servers"
	"github.com/redlatch/redlatch/internal/dropin"
	"github.com/redlatch/redlatch/internal/owner"
	"github.com/redlatch/redlatch/internal/private"
)

// KillMargin is how long before the lock expires the command is killed, at the latest. The margin is needed because
// killed processes take a moment to exit.
const KillMargin = 500 * time.Millisecond

// A Config describes the command, the lock, and the servers.
type Config struct {
	Servers *servers.Configuration
	Name    string // the name of the lock
	Permits int    // how many clients can hold the lock at the same time; 0 means 1

	Command     []string
	Environment []string // the environment of the command; Run adds variables that describe the lock

	Wait    time.Duration // how long to wait for the lock; 0: do not wait; negative: no limit
	Expiry  time.Duration
	MinHold time.Duration     // for how long a successful command keeps the lock
	MaxHold time.Duration     // for how long the command's processes may run; 0: no limit
	Grace   time.Duration     // the time between SIGTERM and SIGKILL; see also [Run]
	Options []redlatch.Option // further options of the lock

	StartDelay time.Duration // how long to hold the lock before the command starts; not a part of Wait
	Once       time.Duration // the duration of redlatch.Locker.Once; 0: an ordinary lock
	NoFence    bool          // do not ask for a fencing token
	Shared     bool          // hold the lock as a reader; requires NoFence

	LeavesProcesses bool // if the command exits by itself, its other processes continue without the lock

	Signals  <-chan os.Signal // the signals that Run forwards to the command
	Watchdog *exec.Cmd        // starts the watchdog process, which must call job.Watch
	Founder  func() *exec.Cmd // returns a new command that calls job.Found
	Witness  func() *exec.Cmd // returns a new command that calls job.Witness

	Err      io.Writer // for warnings and other messages
	Terminal *os.File  // the terminal behind Err, or nil; Run shows the lock's holder there while it waits
}

// A Result tells how a command has ended.
type Result struct {
	Status   syscall.WaitStatus
	Finished bool // the command has exited by itself under the lock; also set beside an error

	// LateSignal is the signal that has interrupted processes that had outlived the command, or has made Run end them. Those
	// processes might have been part of the work. LateSignal is 0 if that has not happened.
	LateSignal syscall.Signal

	// Interrupted means that the caller's script should stop, for one of these reasons: SIGINT has killed the command, the
	// command has failed after a Ctrl-C, or SIGINT has arrived after the command's end.
	Interrupted bool
}

var (
	// ErrNoQuorum means that Run has not acquired the lock because too few servers can grant it.
	ErrNoQuorum = errors.New("too few servers can grant the lock")
	// ErrNotRun means that the command cannot be run.
	ErrNotRun = errors.New("the command cannot be run")
	// ErrNotStarted means that the delay before the command was cut short, usually because the lock was lost.
	ErrNotStarted = errors.New("the command was not started")
	// ErrDone means that the job of Config.Once has succeeded in another run, so the command was not started.
	ErrDone = errors.New("the job has succeeded in another run")
	// ErrStopped means that the command of Config.Once has exited with 0 after a signal, as many do when they stop early.
	ErrStopped = errors.New("the command has exited with 0, but the job has received a signal, so it does not count as finished")
)

// Run waits for the lock, and runs the command with the standard input and output of this process. It releases the lock
// when all processes of the command have ended: see package job.
//
// If the command has exited by itself, Run waits for its other processes. After a signal, they have Config.Grace to end, and
// then Run terminates them. If Run has forwarded a SIGTERM, it first waits for the processes that ran at that time.
// [transitions] has the details.
//
// If the lock is about to expire, Run terminates the processes before another client can acquire the lock. The
// error then matches redlatch.ErrLost. After Config.MaxHold, Run terminates them and returns an error that matches
// redlatch.ErrMaxHold.
//
// If the terminal has sent a signal only to the command, Run finally sends it to the group of this process.
//
// With Config.Once, Run stands by instead of waiting in the queue. If the job has succeeded elsewhere, Run returns
// ErrDone. If its own command exits with 0 after a signal, Run returns ErrStopped.
//
// Otherwise, if the command was not started, Run returns one of these errors:
//
//   - an error that matches ErrNoQuorum, ErrNotRun or ErrNotStarted
//   - context.Cause(ctx), if ctx was cancelled
//   - the error of redlatch.Locker.Hold
//
// After the command has started, Run ignores ctx. If the command has exited with 0 under the lock, the lock is retained
// for Config.MinHold or Config.Once, even if a loss or Config.MaxHold then ends the other processes.
func Run(ctx context.Context, c Config) (result Result, err error) {
	p, err := program.Find(c.Command)
	if err != nil { // the command cannot be run, so do not wait for the lock
		return Result{}, fmt.Errorf("%w: %w", ErrNotRun, err)
	}

	w := c.newWaiter(ctx)
	defer w.cancel(nil)
	extended := make(chan struct{}, 1) // one message is enough, even if the lock was extended several times
	holder := owner.WithTime(owner.WithDelay(owner.Process(), c.StartDelay), time.Now())
	options := append([]redlatch.Option{
		redlatch.WithExpiry(c.Expiry), redlatch.WithGrace(c.Grace + KillMargin), redlatch.WithStartDelay(c.StartDelay),
		redlatch.WithOwner(holder), redlatch.WithPermits(cmp.Or(c.Permits, 1)), w.observeServers, watchful,
		redlatch.WithMinHold(c.MinHold.Truncate(time.Millisecond)), redlatch.WithMaxHold(c.renewalLimit()),
		redlatch.WithHooks(w.onEvent, func(_ context.Context, e redlatch.Event) {
			if e.Kind == redlatch.Extended {
				select {
				case extended <- struct{}{}:
				default:
				}
			}
		}),
	}, c.Options...)
	if c.Once > 0 {
		options = append(options, redlatch.WithMinHold(c.Once), private.Mutex.AsJob)
	}
	if c.Shared {
		options = append(options, redlatch.WithShared())
	}
	if !c.NoFence {
		options = append(options, redlatch.WithFence())
	}
	switch {
	case c.Wait == 0:
		options = append(options, redlatch.WithNoWait())
	case c.Wait > 0:
		options = append(options, redlatch.WithMaxWait(c.Wait))
	}
	locker := c.Servers.Locker()
	held, err := locker.Hold(w.ctx, c.Name, options...)
	w.end()
	switch {
	case err == dropin.ErrDone:
		err = cmp.Or(context.Cause(ctx), ErrDone) // a signal goes first
	case err != nil:
		err = w.errorOf(err)
		w.reportDoubtfulHolder(err)
	case ctx.Err() != nil: // ctx was cancelled while Hold was acquiring the lock
		releaseUnfinished(held)
		err = context.Cause(ctx)
	default:
		r := &run{Config: c, lock: held, extended: extended, retainUntil: c.retainUntil(w.start)}
		result, err = r.complete(p)
		if r.job != nil {
			defer r.job.SignalPeers() // after the pending releases
		}
	}
	if held == nil && ctx.Err() != nil {
		c.Servers.CloseInterrupted(locker, c.Name, closeTimeout)
	} else {
		servers.CloseLocker(context.WithoutCancel(ctx), locker, closeTimeout)
	}
	return result, err
}

// retainUntil returns the end of Once or MinHold for a run that began to wait at the given time. Call it when the command
// starts. Once counts that wait, and MinHold counts the start delay.
func (c Config) retainUntil(began time.Time) time.Time {
	if c.Once > 0 {
		return began.Add(c.Once)
	}
	return time.Now().Add(c.MinHold - c.StartDelay)
}

// renewalLimit returns for how long the lock is renewed, or 0 for no limit. That limit frees the lock from a process that
// redlatch cannot kill. It follows the latest SIGKILL, because the library ignores --min-hold for a lock that has reached it.
func (c Config) renewalLimit() time.Duration {
	if c.MaxHold == 0 {
		return 0
	}
	return max(c.MaxHold+2*(c.Grace+KillMargin), c.MaxHold) // the sum can overflow
}

// closeTimeout is how long Run waits for pending releases. This time follows the wait for the servers that the quorum
// needs.
const closeTimeout = time.Second
