//go:build unix

package hold

import (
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
	lock     *redlatch.Held
	extended <-chan struct{} // receives a message when the lock was extended
	ended    syscall.WaitStatus
}

// run runs the command, and returns when all of its processes have ended. It returns an error only if the command was
// not started.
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
	exited := r.supervise(j, watchdog)
	signalled := j.End(r.killAt())
	r.ended = j.Status()
	if !exited {
		return nil
	}
	if signalled {
		fmt.Fprintf(r.Err, "redlatch: %s has exited: its background processes were ended before the lock was released\n", display.Text(r.Command[0]))
	}
	if advice := p.Advice(r.ended.ExitStatus()); advice != "" {
		fmt.Fprintln(r.Err, "redlatch:", advice)
	}
	return nil
}

// supervise forwards signals to the job, and the lock's deadlines to the watchdog. It sends no signal of its own. It
// returns when all processes have ended, or when the remaining ones must be ended. It reports whether the command itself
// has exited.
func (r *run) supervise(j *job.Job, watchdog *job.Watchdog) (exited bool) {
	var (
		graceOver <-chan time.Time // nil while the command runs, and after a SIGTERM
		poll      <-chan time.Time // nil until the command exits or receives a SIGTERM
	)
	exit, polls := j.Ended(), backoff{time.Millisecond, longestPoll}
	probe, probes := time.After(0), backoff{firstPause, longestPause}
	for {
		select {
		case <-probe:
			probe = nil
			if !r.warn(j) {
				probe = probes.next()
			}
		case s := <-r.Signals:
			j.Signal(s.(syscall.Signal))
			if s == syscall.SIGTERM { // a second one could abort the shutdown of a worker
				graceOver, poll = nil, time.After(0)
			}
		case <-r.extended:
			watchdog.Watch(j.Group()) // the other processes can outlive that group
			watchdog.SetDeadline(r.killDeadline().Add(KillMargin / 2))
		case <-r.lock.Context().Done():
			if probe != nil {
				r.warn(j)
			}
			return exited
		case <-exit:
			exited, exit, poll = true, nil, time.After(0)
			if !j.Terminated() {
				graceOver = time.After(r.Grace)
			}
		case <-poll:
			if j.Poll() != job.Running {
				return true
			}
			poll = polls.next()
		case <-graceOver:
			return true
		}
	}
}

// longestPoll is the longest pause between two searches for the remaining processes.
const longestPoll = 50 * time.Millisecond

// A backoff is a series of pauses, each twice as long as the last one, up to a limit.
type backoff struct{ pause, limit time.Duration }

// next returns a channel that receives a value after the next pause.
func (b *backoff) next() <-chan time.Time {
	over := time.After(b.pause)
	b.pause = min(2*b.pause, b.limit)
	return over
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
// that it still has permission to kill all processes of the command. The pauses between these checks grow from
// firstPause to longestPause.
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
