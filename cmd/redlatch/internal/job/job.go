//go:build unix

// Package job runs a program in its own process group, as a shell does. If the calling process is in the foreground of
// a terminal, the program is moved to the foreground instead. When the calling process ends, even by SIGKILL, all
// processes of the group end, too.
package job

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"syscall"
	"time"
)

// A Job is a running program, with all processes of its process group.
type Job struct {
	group    int
	terminal *terminal // nil if there is none
	ended    chan struct{}
	status   syscall.WaitStatus // the exit status of the program; valid after ended is closed
}

// Start starts a program. The input and the output of the program must be files. Until the program has ended, this
// process must not have other child processes, except for a watchdog. The Job waits for any child process, so it would
// consume the exit statuses of the other children. If the user stops the program with Ctrl-Z, this process stops, too.
// When this process resumes, so does the program, unless ctx is done.
func Start(ctx context.Context, cmd *exec.Cmd) (*Job, error) {
	j := &Job{ended: make(chan struct{})}
	started := make(chan error)
	go func() {
		// The system kills the program when the thread that started it ends. This goroutine therefore stays locked to
		// its thread until the program has ended.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
		endWithParent(cmd.SysProcAttr)
		if err := cmd.Start(); err != nil {
			started <- err
			return
		}
		j.group, j.terminal = cmd.Process.Pid, openTerminal()
		cmd.Process.Release() // cmd.Wait is never called, because j.wait collects the exit status
		j.foreground()
		started <- nil
		j.wait(ctx)
	}()
	if err := <-started; err != nil {
		return nil, err
	}
	return j, nil
}

// Group returns the ID of the process group.
func (j *Job) Group() int { return j.group }

// Ended returns a channel that is closed when the program has ended. Other processes of its group may still run.
func (j *Job) Ended() <-chan struct{} { return j.ended }

// Status returns the exit status of the program, or the signal that has ended it. Call Status only after the channel
// that Ended returns is closed.
func (j *Job) Status() syscall.WaitStatus { return j.status }

// wait blocks until the program has exited. Whenever a signal suspends the program, it calls j.stopped.
func (j *Job) wait(ctx context.Context) {
	defer close(j.ended)
	for {
		var status syscall.WaitStatus
		pid, err := syscall.Wait4(-1, &status, syscall.WUNTRACED, nil)
		if errors.Is(err, syscall.EINTR) || err == nil && pid != j.group { // another child, such as an orphaned process
			continue
		}
		j.status = status
		if status.Stopped() {
			j.stopped(ctx, status.StopSignal())
			continue
		}
		if hadTerminal := j.terminal.reclaimFrom(j.group); hadTerminal && status.Signaled() && status.Signal() == syscall.SIGINT {
			syscall.Kill(0, syscall.SIGINT) // also interrupt any shell script that is waiting for this process
		}
		return
	}
}

// stopped handles a signal that has stopped the program. There are four cases:
//
//   - The program was in the foreground, and the user has pressed Ctrl-Z. This process stops as well. When the shell
//     resumes this process, the program resumes, too.
//   - The program needs the terminal, but another job is in the foreground. This process stops and continues as after
//     Ctrl-Z.
//   - The program needed the terminal before Start had brought the program to the foreground. The program continues at
//     once.
//   - In any other case, the program stays stopped until another process resumes it.
func (j *Job) stopped(ctx context.Context, by syscall.Signal) {
	hadTerminal := j.terminal.reclaimFrom(j.group)
	needsTerminal := by == syscall.SIGTTIN || by == syscall.SIGTTOU
	if !hadTerminal && !needsTerminal {
		return
	}
	if !needsTerminal || j.terminal.group() != ownGroup() {
		stopOwnGroup()
	}
	if ctx.Err() == nil {
		j.foreground()
		j.Signal(syscall.SIGCONT)
	}
}

// foreground brings the program's group to the foreground if the group of this process is in the foreground.
func (j *Job) foreground() {
	if j.terminal.group() == ownGroup() {
		j.terminal.setForeground(j.group)
	}
}

// stopOwnGroup suspends the process group of this process until another process resumes it. The system ignores the stop
// signal if there is no shell that could resume the group. In that case, stopOwnGroup returns after stopTimeout.
func stopOwnGroup() {
	continued := make(chan os.Signal, 1)
	signal.Notify(continued, syscall.SIGCONT)
	defer signal.Stop(continued)
	syscall.Kill(0, syscall.SIGTSTP)
	select {
	case <-continued:
	case <-time.After(stopTimeout):
	}
}

// stopTimeout is how long stopOwnGroup waits if the signal does not stop this process.
const stopTimeout = time.Second

func ownGroup() int { return syscall.Getpgrp() }

// Signal sends a signal to all processes of the group.
func (j *Job) Signal(s syscall.Signal) { syscall.Kill(-j.group, s) }

// Protected returns the name of a process of the job that the caller is not permitted to kill, because that process
// runs as another user. It returns "" if there is none. On systems other than Linux, it returns "" as long as the
// caller is permitted to kill at least one process of the group.
func (j *Job) Protected() string { return protected(j.group) }

// End ends all processes of the group and returns when none is left. End first sends SIGTERM. At the given time, it
// sends SIGKILL to any remaining processes. End returns 0 if all processes had already ended, 1 if SIGTERM was enough,
// and 2 if SIGKILL was necessary.
func (j *Job) End(kill time.Time) int {
	if j.allEnded() {
		return 0
	}
	if time.Now().Before(kill) {
		j.Signal(syscall.SIGTERM)
		j.Signal(syscall.SIGCONT) // a suspended process does not receive SIGTERM until it is resumed
		for time.Now().Before(kill) {
			if j.allEnded() {
				return 1
			}
			time.Sleep(pollInterval)
		}
	}
	for !j.allEnded() {
		j.Signal(syscall.SIGKILL)
		time.Sleep(pollInterval)
	}
	return 2
}

// pollInterval is how long End waits before it checks again whether all processes have ended.
const pollInterval = 5 * time.Millisecond

// allEnded reports whether all processes of the group have ended.
func (j *Job) allEnded() bool {
	select {
	case <-j.ended:
	default:
		return false
	}
	for pid := 1; pid > 0; { // collect the exit statuses of orphaned processes
		pid, _ = syscall.Wait4(-1, nil, syscall.WNOHANG, nil)
	}
	return errors.Is(syscall.Kill(-j.group, 0), syscall.ESRCH)
}
