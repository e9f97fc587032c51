//go:build unix

package job

import (
	"slices"
	"syscall"
	"time"
)

// Signal sends a signal to all processes of the job, once.
func (j *Job) Signal(s syscall.Signal) {
	for _, g := range j.groups() {
		g.signal(s)
	}
}

// End ends all processes of the job and returns when none is left. End first sends SIGTERM. At the given time, it sends
// SIGKILL to any remaining processes. It reports whether it had to send a signal.
func (j *Job) End(kill time.Time) (signalled bool) {
	defer j.returnTerminal()
	if j.AllEnded() {
		return false
	}
	if time.Now().Before(kill) {
		j.Signal(syscall.SIGTERM)
		j.Signal(syscall.SIGCONT) // a suspended process does not receive SIGTERM until it is resumed
	}
	for !j.AllEnded() {
		if !time.Now().Before(kill) {
			j.Signal(syscall.SIGKILL)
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

// AllEnded reports whether all processes of the job have ended.
func (j *Job) AllEnded() bool {
	select {
	case <-j.ended:
	default:
		return false
	}
	for pid := 1; pid > 0; { // collect the exit statuses of orphaned processes
		pid, _ = syscall.Wait4(-1, nil, syscall.WNOHANG, nil)
	}
	return len(j.groups()) == 0
}

// groups returns the job's process groups, and notes which of them is in the foreground.
func (j *Job) groups() []group {
	groups, front := j.family.groups(), j.terminal.group()
	if slices.ContainsFunc(groups, func(g group) bool { return g.id == front }) {
		j.front = front
	}
	return groups
}
