//go:build unix

// Package job runs a program in a new process group, which the program does not lead: see founder.go. The program shares
// the terminal with the other processes of the caller's group: see [control]. When the calling process ends, even by SIGKILL,
// all processes of the job end, too.
package job

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"sync/atomic"
	"syscall"
)

// A Job is a running program, with the other processes of its [family]. Its methods must not be called concurrently,
// except for [Job.KillKnown].
type Job struct {
	program int           // the program's ID
	control *control      // belongs to the goroutine of follow until done is closed
	ended   chan struct{} // closed when the program has ended
	closing chan struct{} // closed by Close
	done    chan struct{} // closed when follow has returned

	forProgram chan os.Signal // the signals that go only to the program's own process; not read after its end

	// These fields are valid after ended is closed.
	status       syscall.WaitStatus // the exit status of the program
	fromTerminal syscall.Signal     // the result of control.terminalSignal

	family family
	known  atomic.Pointer[[]groupID] // the result of knownGroups
	front  int                       // the group of the job that was last seen in the foreground, or 0
	sent   signals
}

// Start starts a program. The input and the output of the program must be files. A process can have only one Job at a
// time, and must call Close on it. Until then, the Job consumes the exit statuses of all children of this process. While
// the program runs, the SIGUSR1 and SIGUSR2 of this process go to the program. The command founder must call [Found] with
// its standard input and output.
//
// Ctrl-Z stops both the program and this process. When this process resumes, so does the program, unless ctx is done.
func Start(ctx context.Context, cmd, founder *exec.Cmd, witness WitnessConfig) (*Job, error) {
	j := &Job{ended: make(chan struct{}), closing: make(chan struct{}), done: make(chan struct{})}
	j.forProgram = make(chan os.Signal, 8)
	j.sent.forwarded = make(map[syscall.Signal]bool)
	started := make(chan error)
	go func() {
		defer close(j.done)
		// The system kills the program when the thread that started it ends. This goroutine therefore stays locked to
		// its thread until the program has ended.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()

		children := make(chan os.Signal, 1)
		signal.Notify(children, syscall.SIGCHLD)
		defer signal.Stop(children)
		signal.Notify(j.forProgram, syscall.SIGUSR1, syscall.SIGUSR2)
		defer signal.Stop(j.forProgram)
		j.control = newControl(witness)
		defer j.control.close()

		err := j.start(cmd, founder)
		started <- err
		if err == nil {
			j.follow(ctx, children)
		}
	}()
	if err := <-started; err != nil {
		<-j.done
		return nil, err
	}
	return j, nil
}

func (j *Job) start(cmd, founder *exec.Cmd) error {
	cmd.SysProcAttr = new(syscall.SysProcAttr)
	endWithParent(cmd.SysProcAttr)
	j.family = ownFamily()
	j.family.recordOlder()
	if err := j.control.start(cmd, founder); err != nil {
		return err
	}
	j.program = cmd.Process.Pid
	j.family.program = j.program
	j.family.group = j.control.founded
	j.known.Store(new(j.family.possibleGroups()))
	cmd.Process.Release() // cmd.Wait is never called, because j.collect collects the exit status
	return nil
}

// follow reacts to the program's stops and its end, and to the terminal, until Close is called.
func (j *Job) follow(ctx context.Context, children <-chan os.Signal) {
	forProgram := j.forProgram
	for {
		select {
		case <-children:
			if j.collect(ctx) {
				children, forProgram = nil, nil // the system can reuse the program's ID
			}
		case s := <-forProgram:
			syscall.Kill(j.program, s.(syscall.Signal)) // these signals kill a process that does not expect them
		case s := <-j.control.signals:
			j.control.receive(ctx, s.(syscall.Signal))
		case <-j.control.checks:
			j.control.check(ctx)
		case <-j.control.looks:
			j.control.look()
		case <-j.closing:
			return
		}
	}
}

// collect handles the stops and exits of this process's children. It reports whether the program has ended.
func (j *Job) collect(ctx context.Context) bool {
	for {
		var status syscall.WaitStatus
		pid, err := syscall.Wait4(-1, &status, syscall.WUNTRACED|syscall.WNOHANG, nil)
		switch {
		case errors.Is(err, syscall.EINTR):
		case pid == 0:
			return false
		case pid == j.control.witness.pid:
			j.control.witnessChanged(status)
		case pid == j.control.founder.pid:
			j.control.founder.changed(status)
		case err == nil && pid != j.program: // another child, such as an orphaned process
		case status.Stopped():
			j.control.programStopped(ctx, status.StopSignal())
		default:
			j.status = status
			j.fromTerminal = j.control.programEnded(status)
			close(j.ended)
			return true
		}
	}
}

// Ended returns a channel that is closed when the program has ended. Other processes of the job may still run.
func (j *Job) Ended() <-chan struct{} { return j.ended }

// HasEnded reports whether the channel of Ended is closed.
func (j *Job) HasEnded() bool {
	select {
	case <-j.ended:
		return true
	default:
		return false
	}
}

// Status returns the exit status of the program, or the signal that has ended it. Call Status only after the program has
// ended.
func (j *Job) Status() syscall.WaitStatus { return j.status }

// SpareDaemons lets the orphans in other sessions go, so that no later signal reaches them: see [family]. Call it when the
// program has finished. It returns the result of Poll.
func (j *Job) SpareDaemons() Survey {
	j.family.sparing = true
	return j.Poll()
}

// ClaimOrphans makes the orphans in other sessions a part of the job, unless SpareDaemons or a signal has already decided
// about them. Call it when a signal has ended the program.
func (j *Job) ClaimOrphans() {
	if !j.family.sparing {
		j.search(processIDs(), claim)
	}
}

// HasTerminal reports whether this process had a terminal when the program started.
func (j *Job) HasTerminal() bool { return j.control.terminal != nil }

// Protected returns the name of a process of the job that the caller is not permitted to kill, because that process
// runs as another user. It returns "" if there is none. On systems other than Linux, it examines only the program, and
// its groups as a whole.
func (j *Job) Protected() string { return protected(j.program, j.family.group) }

// Close returns the terminal to this process's group if a group of the job was left in the foreground, as after `set -m`.
// Call Close after the program has ended. Close ends no process of the job. It sends a missed signal to active
// peers, so that none of them acquires the lock first.
func (j *Job) Close() {
	j.known.Store(new([]groupID))
	close(j.closing)
	<-j.done
	if j.front != 0 {
		j.control.terminal.reclaimFrom(j.front)
	}
	if s := j.MissedSignal(); s != 0 && !j.sent.peersSignalled {
		j.signalActivePeers(s)
	}
}

func ownGroup() int { return syscall.Getpgrp() }
