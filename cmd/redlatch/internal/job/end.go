//go:build unix

package job

import (
	"slices"
	"syscall"
	"time"
)

// Signal sends a signal to the processes of the job, once. It leaves out a process group whose parent is a running
// process of the job, because that parent might forward the signal. If the parent exits, Poll sends that group a SIGTERM
// that it has missed.
func (j *Job) Signal(s syscall.Signal) {
	skipped := make(map[int]bool)
	for _, g := range j.groups() {
		if g.id == j.group || g.needsSignals() {
			g.signal(s)
		} else {
			skipped[g.id] = true
		}
	}
	if s == syscall.SIGTERM {
		j.skipped = skipped
	}
}

// needsSignals reports whether no other process of the job will forward a signal to g.
func (g group) needsSignals() bool { return !g.supervised || g.timeout }

// A State is the result of [Job.Poll].
type State int

const (
	// Running means that the program runs, or that another process might still end by itself.
	Running State = iota + 1
	// Stuck means that the program has ended, and the other processes are stopped, or ignore the SIGINT that has ended it.
	Stuck
	// Gone means that all processes have ended.
	Gone
)

// Poll returns the state of the job. After Signal has sent a SIGTERM, call Poll regularly: it sends that signal to each
// group that Signal has left out, and that has no parent in the job any more. Poll spares newer groups, because a trap
// might have started them to clean up.
func (j *Job) Poll() State {
	programEnded := j.reap()
	groups := j.groups()
	for _, g := range groups {
		if j.skipped[g.id] && !g.supervised {
			g.signal(syscall.SIGTERM)
			delete(j.skipped, g.id)
		}
	}
	switch {
	case !programEnded, slices.ContainsFunc(groups, j.mightEnd):
		return Running
	case len(groups) > 0:
		return Stuck
	}
	return Gone
}

// Terminated reports whether Signal has sent a SIGTERM.
func (j *Job) Terminated() bool { return j.skipped != nil }

// reap reports whether the program has ended. If so, it collects the exit statuses of orphaned processes.
func (j *Job) reap() (programEnded bool) {
	select {
	case <-j.ended:
	default:
		return false
	}
	for pid := 1; pid > 0; {
		pid, _ = syscall.Wait4(-1, nil, syscall.WNOHANG, nil)
	}
	return true
}

// mightEnd reports whether it is worth waiting for g. The program must have ended.
func (j *Job) mightEnd(g group) bool {
	onlyInterrupted := j.status.Signal() == syscall.SIGINT && !j.Terminated()
	missedTheEnd := onlyInterrupted && g.deaf
	return !g.stopped && !missedTheEnd
}

// End ends all processes of the job and returns when none is left. End first sends SIGTERM. At the given time, it sends
// SIGKILL to any remaining processes. It reports whether it had to send a signal.
func (j *Job) End(kill time.Time) (signalled bool) {
	defer j.returnTerminal()
	if j.Poll() == Gone {
		return false
	}
	if time.Now().Before(kill) {
		j.Signal(syscall.SIGTERM)
		for _, g := range j.groups() {
			g.signal(syscall.SIGCONT) // a suspended process does not receive SIGTERM until it is resumed
		}
	}
	for j.Poll() != Gone {
		if !time.Now().Before(kill) {
			j.family.kill()
		}
		time.Sleep(pollInterval)
	}
	return true
}

// pollInterval is how long End waits before it checks again whether all processes have ended.
const pollInterval = 5 * time.Millisecond

// returnTerminal moves this process's group to the foreground if a group of the job was left there, as after `set -m`.
// If Ctrl-C has ended the program, returnTerminal also interrupts any shell script that is waiting for this process. That
// signal must not come earlier, because this process receives it too, and would forward it to the job.
func (j *Job) returnTerminal() {
	if j.front != 0 {
		j.terminal.reclaimFrom(j.front)
	}
	if j.interrupted {
		syscall.Kill(0, syscall.SIGINT)
	}
}

// groups returns the job's process groups, and notes which of them is in the foreground.
func (j *Job) groups() []group {
	groups, front := j.family.groups(), j.terminal.group()
	if slices.ContainsFunc(groups, func(g group) bool { return g.id == front }) {
		j.front = front
	}
	return groups
}
