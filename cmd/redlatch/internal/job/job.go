//go:build unix

// Package job runs a program in its own process group, as a shell does. If the calling process is in the foreground of
// a terminal, the program is moved to the foreground instead. When the calling process ends, even by SIGKILL, all
// processes of the job end, too.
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

// A Job is a running program, with the other processes of its [family]. Its methods must not be called concurrently.
type Job struct {
	group    int
	terminal *terminal // nil if there is none
	ended    chan struct{}

	// These fields are valid after ended is closed.
	status      syscall.WaitStatus // the exit status of the program
	interrupted bool               // Ctrl-C has ended the program

	family  family
	skipped map[int]bool // the groups that Signal has left out; nil before the first SIGTERM
	front   int          // the group of the job that was last seen in the foreground, or 0
}

// Start starts a program. The input and the output of the program must be files. A process can have only one Job at a
// time, and must call End on it. Until then, the Job consumes the exit statuses of all children of this process. If the
// user stops the program with Ctrl-Z, this process stops, too. When this process resumes, so does the program, unless
// ctx is done.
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
		older := sessionIDs()
		if err := startMarked(cmd); err != nil {
			started <- err
			return
		}
		j.group, j.terminal = cmd.Process.Pid, openTerminal()
		j.family = ownFamily(j.group)
		j.family.older = older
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

// Group returns the ID of the program's process group, or 0 if the group was found empty.
func (j *Job) Group() int { return j.family.group }

// Ended returns a channel that is closed when the program has ended. Other processes of the job may still run.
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
		hadTerminal := j.terminal.reclaimFrom(j.group)
		j.interrupted = hadTerminal && status.Signaled() && status.Signal() == syscall.SIGINT
		if j.interrupted {
			j.interruptOtherGroups()
		}
		return
	}
}

// interruptOtherGroups passes Ctrl-C on to the groups that were not in the foreground, such as that of timeout(1).
func (j *Job) interruptOtherGroups() {
	own := ownFamily(j.group)  // j.family belongs to the caller's goroutine
	own.older = j.family.older // never changes after the start
	for _, g := range own.groups() {
		if g.id != j.group && g.needsSignals() {
			g.signal(syscall.SIGINT)
		}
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
		syscall.Kill(-j.group, syscall.SIGCONT) // the terminal has not stopped the other groups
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

// Protected returns the name of a process of the job that the caller is not permitted to kill, because that process
// runs as another user. It returns "" if there is none. On systems other than Linux, it returns "" as long as the
// caller is permitted to kill at least one process of the group.
func (j *Job) Protected() string { return protected(j.group) }
