//go:build unix

package job

import (
	"os"
	"slices"
	"syscall"
	"time"
)

// While the program's group has the terminal, the peers and the other groups of the job miss the terminal's signals. This
// file passes those signals on. For Ctrl-Z, see [control.passOnCtrlZ].

// MissedSignal returns the signal that the terminal has sent to the program instead of this process's group: SIGINT after
// Ctrl-C, SIGHUP after the terminal was closed, or else 0. Call MissedSignal only after the program has ended.
func (j *Job) MissedSignal() syscall.Signal {
	if j.sent.forwarded[j.fromTerminal] { // this process was the sender, or has received the signal too
		return 0
	}
	return j.fromTerminal
}

// SignalPeers sends the missed signal to the group of this process, as the terminal would have done. Call it last, because a
// caller can then kill this process, as Python does.
func (j *Job) SignalPeers() {
	if s := j.MissedSignal(); s != 0 && !j.sent.peersSignalled {
		syscall.Kill(wholeGroup, s)
	}
}

// signalActivePeers sends s to all peers if some of them do not wait for SignalPeers, such as other jobs of make -j, or a
// standby for the same lock. It spares this process, which would forward the signal.
func (j *Job) signalActivePeers(s syscall.Signal) {
	group := processesOf(ownGroup())
	if ownGroup() == 0 || !hasActivePeer(group) {
		return
	}
	j.sent.peersSignalled = true
	for _, p := range group {
		if p.pid != os.Getpid() {
			syscall.Kill(p.pid, s)
		}
	}
}

// awaitHangUp reports whether a closed terminal sends its own SIGHUP to the program's group. That signal follows the shell's
// SIGHUP for this process, and two signals would abort a cleanup.
func (j *Job) awaitHangUp() bool {
	if j.control.hangUp == nil || !j.control.terminal.closed() {
		return false
	}
	select {
	case <-j.control.hangUp:
		return true
	case <-time.After(checkInterval): // the terminal sends nothing while the shell lives
		return false
	}
}

// statusTimedOut is the exit status of timeout(1) after it has signalled its own group, maybe with SIGINT. It
// matters if hasPrivateSignals has not seen that program.
const statusTimedOut = 124

// terminalSignal returns the signal that the terminal seems to have sent to a program that has ended with status, or 0.
func (c *control) terminalSignal(status syscall.WaitStatus, hadTerminal bool) syscall.Signal {
	switch {
	case hadTerminal && status.Signal() == syscall.SIGINT:
		return syscall.SIGINT
	case c.hungUp:
		return syscall.SIGHUP
	case !c.interrupted, status.ExitStatus() == statusTimedOut:
		return 0
	case c.interactive && status.ExitStatus() == 0: // Ctrl-C has only cancelled a line or a query
		return 0
	}
	return syscall.SIGINT
}

// A CtrlC is a SIGINT that the program's group has received.
type CtrlC struct {
	elders []int // the IDs of processes that are older than the signal
}

// CtrlC returns a channel that reports each Ctrl-C if the job has a witness. Pass the value to PassOn.
func (j *Job) CtrlC() <-chan CtrlC { return j.control.ctrlC }

// PassOn sends a Ctrl-C to active peers. It also sends it to the other groups of the job, because a script that waits for
// timeout(1) would not end otherwise. It spares new groups, which a trap might have started to clean up.
func (j *Job) PassOn(key CtrlC) {
	if j.sent.forwarded[syscall.SIGINT] || j.sent.passedOn {
		return
	}
	j.signalActivePeers(syscall.SIGINT)
	j.sent.uninterrupted = make(map[int]bool)
	for _, g := range j.family.groups() {
		switch {
		case j.family.isProgramGroup(g.id):
		case g.needsSignals() && slices.Contains(key.elders, g.id):
			g.signal(syscall.SIGINT)
		default:
			j.sent.uninterrupted[g.id] = true
		}
	}
}
