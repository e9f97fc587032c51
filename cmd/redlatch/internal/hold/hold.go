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
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/cmd/redlatch/internal/job"
	"github.com/redlatch/redlatch/cmd/redlatch/internal/program"
	"github.com/redlatch/redlatch/cmd/redlatch/internal/servers"
	"github.com/redlatch/redlatch/internal/display"
	"github.com/redlatch/redlatch/internal/owner"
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
	Grace   time.Duration     // the time between SIGTERM and SIGKILL
	Options []redlatch.Option // further options of the lock

	StartDelay time.Duration // how long to hold the lock before the command starts; not a part of Wait
	NoFence    bool          // do not ask for a fencing token
	Shared     bool          // hold the lock as a reader; requires NoFence

	Signals  <-chan os.Signal // the signals that Run forwards to the command
	Watchdog *exec.Cmd        // starts the watchdog process, which must call [job.Watch]

	Err      io.Writer // for warnings and other messages
	Terminal *os.File  // the terminal behind Err, or nil; Run shows the lock's holder there while it waits
}

var (
	// ErrNoQuorum means that Run has not acquired the lock because too few servers can grant it.
	ErrNoQuorum = errors.New("too few servers can grant the lock")
	// ErrNotRun means that the command cannot be run.
	ErrNotRun = errors.New("the command cannot be run")
	// ErrNotStarted means that the start delay was cut short, usually because the lock was lost.
	ErrNotStarted = errors.New("the command was not started")
)

// Run waits for the lock, and runs the command with the standard input and output of this process. It releases the lock
// when all processes of the command's process group have ended.
//
// If the lock is about to expire, Run terminates the process group before another client can acquire the lock. The
// error then matches redlatch.ErrLost. If the lock has been held for as long as redlatch.WithMaxHold allows, Run
// terminates the group and returns an error that matches redlatch.ErrMaxHold.
//
// If the command was not started, Run returns one of these errors:
//
//   - an error that matches ErrNoQuorum, ErrNotRun or ErrNotStarted
//   - context.Cause(ctx), if ctx was cancelled
//   - the error of redlatch.Locker.Hold
//
// After the command has started, Run ignores ctx. If the command has ended by itself, Run returns its exit status and
// no error.
func Run(ctx context.Context, c Config) (ended syscall.WaitStatus, err error) {
	p, err := program.Find(c.Command)
	if err != nil { // the command cannot be run, so do not wait for the lock
		return 0, fmt.Errorf("%w: %w", ErrNotRun, err)
	}

	w := c.newWaiter(ctx)
	defer w.cancel(nil)
	extended := make(chan struct{}, 1) // one message is enough, even if the lock was extended several times
	holder := owner.WithTime(owner.WithDelay(owner.Process(), c.StartDelay), time.Now())
	options := append([]redlatch.Option{
		redlatch.WithExpiry(c.Expiry), redlatch.WithGrace(c.Grace + KillMargin), redlatch.WithStartDelay(c.StartDelay),
		redlatch.WithOwner(holder), redlatch.WithPermits(cmp.Or(c.Permits, 1)), w.observeServers,
		redlatch.WithHooks(w.onEvent, func(_ context.Context, e redlatch.Event) {
			if e.Kind == redlatch.Extended {
				select {
				case extended <- struct{}{}:
				default:
				}
			}
		}),
	}, c.Options...)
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
	case err != nil:
		err = w.errorOf(err)
	case ctx.Err() != nil: // ctx was cancelled while Hold was acquiring the lock
		held.Release()
		err = context.Cause(ctx)
	default:
		r := &run{Config: c, lock: held, extended: extended}
		err = r.release(r.run(p))
		ended = r.ended
	}
	if held == nil && ctx.Err() != nil {
		c.Servers.CloseInterrupted(locker, c.Name, closeTimeout)
	} else {
		servers.CloseLocker(context.WithoutCancel(ctx), locker, closeTimeout)
	}
	return ended, err
}

// closeTimeout is how long Run waits for pending releases. This time follows the wait for the servers that the quorum
// needs.
const closeTimeout = time.Second

// A run is a command that runs while the lock is held.
type run struct {
	Config
	lock     *redlatch.Held
	extended <-chan struct{} // receives a message when the lock was extended
	ended    syscall.WaitStatus
}

// run runs the command, and returns when all processes of its process group have ended. It returns an error only if the
// command was not started.
func (r *run) run(p program.Program) error {
	watchdog, err := job.NewWatchdog(r.Watchdog)
	if err != nil {
		return fmt.Errorf("%w: the watchdog process does not start: %w", ErrNotRun, err)
	}
	defer watchdog.Stop()
	watchdog.SetDeadline(r.killDeadline().Add(KillMargin / 2))

	held := r.lock.Context()
	environment := r.environment()
	var j *job.Job
	err = p.Start(func(cmd *exec.Cmd) (err error) {
		cmd.Env, cmd.Stdin, cmd.Stdout, cmd.Stderr = environment, os.Stdin, os.Stdout, os.Stderr
		j, err = job.Start(held, cmd)
		return err
	})
	if err != nil {
		return fmt.Errorf("%w: %w", ErrNotRun, err)
	}
	watchdog.Watch(j.Group())
	probe, pause := time.After(0), firstPause
	for {
		select {
		case <-probe:
			if probe = nil; !r.warn(j) {
				pause = min(2*pause, longestPause)
				probe = time.After(pause)
			}
		case s := <-r.Signals:
			j.Signal(s.(syscall.Signal))
		case <-r.extended:
			watchdog.SetDeadline(r.killDeadline().Add(KillMargin / 2))
		case <-held.Done():
			if probe != nil {
				r.warn(j)
			}
			j.End(r.killAt())
			r.ended = j.Status()
			return nil
		case <-j.Ended():
			r.ended = j.Status()
			if j.End(r.killAt()) > 0 {
				fmt.Fprintf(r.Err, "redlatch: %s has exited: its background processes were ended before the lock was released\n", display.Text(r.Command[0]))
			}
			if advice := p.Advice(r.ended.ExitStatus()); advice != "" {
				fmt.Fprintln(r.Err, "redlatch:", advice)
			}
			return nil
		}
	}
}

// environment returns the environment of the command.
func (r *run) environment() []string {
	const fence = "REDLATCH_FENCE="
	held := r.lock.Context()
	variables := append(slices.Clone(r.Environment),
		"REDLATCH_NAME="+r.Name,
		fmt.Sprint("REDLATCH_PERMIT=", redlatch.Permit(held)),
		"REDLATCH_VALUE="+redlatch.FromContext(held).Value(),
		fmt.Sprint("REDLATCH_UNTIL=", r.lock.Until().Unix()),
	)
	if r.NoFence { // the token of an outer redlatch run belongs to another lock
		return slices.DeleteFunc(variables, func(v string) bool { return strings.HasPrefix(v, fence) })
	}
	return append(variables, fmt.Sprint(fence, r.lock.Fence()))
}

// A command can switch to another user at any time, as sudo does when it starts. Redlatch therefore checks repeatedly
// that it still has permission to kill all processes of the command. The first pause between two checks is firstPause.
// Each further pause is twice as long as the last one, up to longestPause.
const (
	firstPause   = 10 * time.Millisecond
	longestPause = 10 * time.Second
)

// warn writes a warning if redlatch has no permission to kill a process of the job. It reports whether it has written
// the warning.
func (r *run) warn(j *job.Job) bool {
	name := j.Protected()
	if name == "" {
		return false
	}
	fmt.Fprintf(r.Err, "redlatch: no permission to kill %s, which runs as another user: it may continue after the lock is lost; use sudo redlatch run\n", display.Text(name))
	return true
}

// release releases the lock, and returns the error that Run must return. Its argument is the result of r.run. If the
// command has ended by itself, a failed release only causes a warning, because the command did its work while the lock
// was held.
func (r *run) release(err error) error {
	held := r.lock.Context()
	lost := held.Err() != nil
	var released error
	if !lost && (err != nil || r.ended.ExitStatus() != 0) { // the command failed: release now, ignoring --min-hold
		released = redlatch.FromContext(held).Unlock(held)
	} else {
		released = r.lock.Release()
	}
	switch {
	case err != nil:
		return err
	case lost:
		return r.Servers.Explain(released)
	case released != nil:
		fmt.Fprintf(r.Err, "redlatch: warning: %v\n", r.Servers.Explain(released))
	}
	return nil
}

// killDeadline returns the time at which the command must be killed, unless the lock is extended first.
func (r *run) killDeadline() time.Time { return r.lock.Until().Add(-KillMargin) }

// killAt returns when to send SIGKILL if SIGTERM is sent now.
func (r *run) killAt() time.Time {
	if at := time.Now().Add(r.Grace); at.Before(r.killDeadline()) {
		return at
	}
	return r.killDeadline()
}
