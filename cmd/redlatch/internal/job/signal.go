//go:build unix

package job

import "syscall"

// signals records the signals that a [Job] has sent.
//
// A signal leaves out a process group whose parent is a running process of the job, because that parent might forward the
// signal. If the parent exits instead, [Job.Poll] sends that group a missed SIGTERM, or the SIGINT that has ended the
// program.
type signals struct {
	forwarded      map[syscall.Signal]bool // the arguments of Signal
	peersSignalled bool                    // the peers have received the signal that they had missed

	terminated   bool              // Terminate was called
	elders       map[identity]bool // the processes that ran at the last SIGTERM
	unterminated map[int]bool      // the groups that the last SIGTERM has left out

	uninterrupted   map[int]bool // the groups that the last SIGINT has left out; nil before the first one
	passedOn        bool         // the SIGINT that has ended the program was sent to the remaining groups
	interruptedLate bool         // a SIGINT was sent after the program's end
}

// Signal sends a signal to the processes of the job, once. For SIGTERM, use Terminate.
func (j *Job) Signal(s syscall.Signal) {
	j.sent.forwarded[s] = true
	late := j.HasEnded()
	fromTerminal := s == syscall.SIGHUP && j.awaitHangUp()
	groups := j.family.groups() // before the signal ends the parents of other sessions
	if !fromTerminal {
		j.family.signalProgram(s)
	}
	skipped := make(map[int]bool)
	for _, g := range groups {
		switch {
		case j.family.isProgramGroup(g.id):
		case g.needsSignals():
			g.signal(s)
		default:
			skipped[g.id] = true
		}
	}
	if s == syscall.SIGINT {
		j.sent.uninterrupted = skipped
		j.sent.interruptedLate = late
	}
}

// Reload sends SIGHUP to the program's own process, unless the program has ended.
func (j *Job) Reload() {
	select {
	case j.forProgram <- syscall.SIGHUP:
	default: // the program has ended, or is about to receive enough signals
	}
}

// Terminate sends SIGTERM to the processes of the job, once. Afterwards, call Poll regularly.
func (j *Job) Terminate() {
	// The list precedes the signal, to spare a process that a trap starts. The search follows the signal, because a search
	// can take seconds if processor time is scarce.
	listed := processIDs()
	j.family.signalProgram(syscall.SIGTERM)
	j.sent.terminated = true
	j.sent.unterminated = make(map[int]bool)
	for _, g := range j.search(listed, claim) {
		switch {
		case j.family.isProgramGroup(g.id):
		case g.needsSignals():
			g.signal(syscall.SIGTERM)
		default:
			j.sent.unterminated[g.id] = true
		}
	}
	j.sent.elders = j.family.seen
}

// needsSignals reports whether no other process of the job will forward a signal to g.
func (g group) needsSignals() bool { return !g.supervised || g.timeout }

// passOnTermination sends SIGTERM to each group that Terminate has left out, and that has no parent in the job any more.
// It spares newer groups, because a trap might have started them to clean up.
func (j *Job) passOnTermination(groups []group) {
	for _, g := range groups {
		if j.sent.unterminated[g.id] && !g.supervised {
			g.signal(syscall.SIGTERM)
			delete(j.sent.unterminated, g.id)
		}
	}
}

// passOnInterrupt sends the SIGINT that has ended the program to the groups that have missed it. The terminal interrupts
// only the group in the foreground, and not that of timeout(1), for example.
func (j *Job) passOnInterrupt(groups []group) {
	if j.status.Signal() != syscall.SIGINT || j.sent.passedOn {
		return
	}
	j.sent.passedOn = true
	allMissed := j.fromTerminal == syscall.SIGINT && j.sent.uninterrupted == nil
	for _, g := range groups {
		missed := allMissed || j.sent.uninterrupted[g.id]
		if missed && !j.family.isProgramGroup(g.id) && g.needsSignals() {
			g.signal(syscall.SIGINT)
		}
	}
}

// Resume continues the stopped processes in the known groups. A stopped process does not react to SIGTERM.
func (j *Job) Resume() { signalKnown(j.knownGroups(), syscall.SIGCONT) }

// KillKnown sends SIGKILL to the known groups. It does not search, so it is fast even if processor time is scarce. It is
// safe for concurrent use, and does nothing after Close.
func (j *Job) KillKnown() { signalKnown(j.knownGroups(), syscall.SIGKILL) }

// Kill sends SIGKILL to all processes, and does not wait for their end.
func (j *Job) Kill() { j.family.kill(j.knownGroups()) }
