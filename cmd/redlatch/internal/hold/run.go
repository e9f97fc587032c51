//go:build unix

package hold

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/cmd/redlatch/internal/job"
	"github.com/redlatch/redlatch/cmd/redlatch/internal/program"
	"github.com/redlatch/redlatch/internal/display"
)

// A run is a command that runs while the lock is held.
type run struct {
	Config
	lock        *redlatch.Held
	retainUntil time.Time             // the end of MinHold or Once
	extended    <-chan struct{}       // receives a message when the lock was extended
	signals     <-chan syscall.Signal // Config.Signals, without copies
	limit       context.Context       // ends when MaxHold has passed

	job         *job.Job // nil unless the command has started
	ended       syscall.WaitStatus
	finished    bool // the command has exited by itself under the lock, so its success counts for MinHold and Once
	cutOff      bool // a loss or MaxHold has ended processes that had outlived the command
	stopped     bool // the command was told to stop, so the status 0 does not prove that it has done its work
	ctrlC       bool // the command has received a Ctrl-C that has also interrupted the caller of redlatch
	interrupted bool // redlatch has received SIGINT after the command's end

	lateSignal syscall.Signal // see Result.LateSignal
	retention  *retention     // nil before beginRetention has found work
}

// complete runs the command, and releases the lock.
func (r *run) complete(p program.Program) (Result, error) {
	var stop func()
	r.signals, stop = withoutCopies(r.Signals)
	defer stop()
	r.limit = context.Background()
	if r.MaxHold > 0 {
		r.limit, stop = context.WithTimeout(r.limit, r.MaxHold)
		defer stop()
	}
	if err := r.release(r.run(p)); err != nil {
		return Result{Finished: r.finished}, err
	}
	for len(r.signals) > 0 { // these signals have arrived during the release
		if <-r.signals == syscall.SIGINT {
			r.interrupted = true
		}
	}
	killed := r.ended.Signal() == syscall.SIGINT
	ctrlC := r.ctrlC || r.job.MissedSignal() == syscall.SIGINT
	gaveUp := ctrlC && r.ended.ExitStatus() != 0
	return Result{Status: r.ended, Finished: r.finished, LateSignal: r.lateSignal, Interrupted: killed || gaveUp || r.interrupted}, nil
}

// run runs the command, and returns when its processes have ended. It returns an error only if the command was not started.
func (r *run) run(p program.Program) error {
	watchdog, err := job.NewWatchdog(r.Watchdog)
	if err != nil {
		return fmt.Errorf("%w: the watchdog process does not start: %w", ErrNotRun, err)
	}
	defer watchdog.Stop()
	watchdog.SetDeadline(r.watchdogDeadline())

	held := r.lock.Context()
	environment := r.environment()
	witness := job.WitnessConfig{
		Command: func() *exec.Cmd { return watchdog.WaitFor(r.Witness()) },
		Always:  r.Once > 0,
	}
	err = p.Start(func(cmd *exec.Cmd) (err error) {
		cmd.Env, cmd.Stdin, cmd.Stdout, cmd.Stderr = environment, os.Stdin, os.Stdout, os.Stderr
		r.job, err = job.Start(held, cmd, r.Founder(), witness)
		return err
	})
	if err != nil {
		return fmt.Errorf("%w: %w", ErrNotRun, err)
	}
	s := supervisor{run: r, watchdog: watchdog}
	s.supervise()
	r.job.Close()
	r.ended = r.job.Status()

	command := display.Text(r.Command[0])
	if s.leftover != "" {
		r.printf("%s has exited: its background processes were ended before the lock was released, among them %s", command, s.leftover)
	}
	if s.daemon != "" {
		r.printf("%s has exited: %s runs as another user, and continues without the lock", command, s.daemon)
	}
	if advice := p.Advice(r.ended.ExitStatus()); advice != "" && !s.cutShort {
		r.printf("%s", advice)
	}
	return nil
}

// printf writes a line to Err.
func (r *run) printf(format string, args ...any) {
	fmt.Fprintf(r.Err, "redlatch: "+format+"\n", args...)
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

// pastMaxHold reports whether MaxHold has passed. It checks the clock, because a timer can fire late.
func (r *run) pastMaxHold() bool {
	end, limited := r.limit.Deadline()
	return limited && !time.Now().Before(end)
}

// killDeadline returns the time at which the command must be killed, unless the lock is extended first.
func (r *run) killDeadline() time.Time { return r.lock.Until().Add(-KillMargin) }

// watchdogDeadline returns the time at which the watchdog kills the command, in case redlatch has not done so.
func (r *run) watchdogDeadline() time.Time { return r.killDeadline().Add(KillMargin / 2) }

// killAt returns when to send SIGKILL if SIGTERM is sent now.
func (r *run) killAt() time.Time {
	if at := time.Now().Add(r.Grace); at.Before(r.killDeadline()) {
		return at
	}
	return r.killDeadline()
}
