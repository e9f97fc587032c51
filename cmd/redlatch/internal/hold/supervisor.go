//go:build unix

package hold

import (
	"cmp"
	"context"
	"syscall"
	"time"

	"github.com/redlatch/redlatch/cmd/redlatch/internal/job"
)

// A supervisor accompanies the job of a [run] until the lock can be released.
type supervisor struct {
	*run
	watchdog *job.Watchdog

	state  state
	exit   <-chan struct{}  // nil after the event exited
	timer  <-chan time.Time // for the event timeUp
	poll   <-chan time.Time // when to search; nil in the states running and settling
	polls  backoff
	probe  <-chan time.Time // when to call inspect
	probes backoff
	warned bool // the user knows that redlatch cannot kill a process

	signalled  bool           // the command has received a signal, so its exit may have left work undone
	lastSignal syscall.Signal // the last one that redlatch has forwarded to all processes
	cutShort   bool           // redlatch has ended the command itself
	keeper     string         // a process that keeps the lock in the states settling and outliving
	announceAt time.Time      // when to tell the user about the keeper; zero afterwards
	leftover   string         // a process that has outlived the command, and that redlatch has ended
	daemon     string         // a process that outlives the lock
}

// supervise returns when all processes of the job have ended, except for daemons of other users.
func (s *supervisor) supervise() {
	// A search can delay the event lost. It must not delay the SIGKILL.
	defer context.AfterFunc(s.lock.Context(), func() { s.scheduleKill() })()
	s.state, s.exit = running, s.job.Ended()
	s.probe, s.probes = time.After(0), backoff{firstPause, longestPause}
	for s.state != over {
		s.watchdog.Watch(s.job)
		for _, e := range s.await() {
			if next, found := transitions[s.state][e]; found {
				s.enter(next, e)
				break
			}
		}
	}
}

// await blocks until something happens, and returns the resulting events, the most important one first.
func (s *supervisor) await() []event {
	select {
	case received := <-s.signals:
		return s.receive(received)
	case key := <-s.job.CtrlC():
		s.job.PassOn(key)
	case <-s.exit:
		return s.recordExit()
	case <-s.ifAwaited(lost, s.lock.Context().Done()):
		return []event{lost}
	case <-s.ifAwaited(overdue, s.limit.Done()):
		return []event{overdue}
	case <-s.timer:
		return []event{timeUp}
	case <-s.poll:
		return s.search()
	case <-s.extended:
		s.watchdog.SetDeadline(s.watchdogDeadline())
	case <-s.probe:
		s.inspect()
	}
	return nil
}

// recordExit notes how the command has ended, and returns the resulting events.
func (s *supervisor) recordExit() []event {
	s.exit, s.poll = nil, time.After(0)
	s.finished = s.state == running && s.exitedInTime()
	if s.job.MissedSignal() != 0 {
		s.signalled, s.stopped = true, true
	}
	if !s.finished || s.signalled {
		return []event{exited}
	}
	if remaining := s.job.SpareDaemons(); !s.LeavesProcesses {
		s.keeper = remaining.Keeper
	}
	s.announceAt = time.Now().Add(s.Grace)
	if s.Once > 0 && s.job.Status().ExitStatus() == 0 {
		return []event{claimed, completed, exited}
	}
	return []event{completed, exited}
}

// ifAwaited returns the channel of an event, or nil if the event has no effect. A closed channel is always ready.
func (s *supervisor) ifAwaited(e event, occurred <-chan struct{}) <-chan struct{} {
	if _, found := transitions[s.state][e]; !found {
		return nil
	}
	return occurred
}

// enter begins a state after the given event.
func (s *supervisor) enter(next state, cause event) {
	s.state, s.timer = next, nil
	s.poll, s.polls = time.After(0), backoff{time.Millisecond, longestPoll}
	switch next {
	case settling:
		s.timer, s.poll = time.After(signalLag), nil
	case draining:
		s.job.Terminate()
	case lingering:
		s.job.ClaimOrphans()
		s.timer = time.After(s.Grace)
	case ending:
		s.end()
		s.recordCut(cause)
	case killing:
		s.job.KillKnown()
		s.probe = time.After(KillMargin) // the warning explains why a process survives
	}
}

// signalLag is how much later than the command's exit redlatch can learn of the signal that has caused it. A shutdown
// signals each process itself, in any order. If the exit was a true success, the price is a second run of the job.
const signalLag = 100 * time.Millisecond

// end implements the beginning of the state ending.
func (s *supervisor) end() {
	s.cutShort = !s.job.Reap() // before the SIGKILL, whose victims Leftover must still find
	kill := s.scheduleKill()
	s.timer = time.After(time.Until(kill))
	if !s.cutShort {
		s.leftover = cmp.Or(s.job.Leftover(), s.keeper)
	}
	if time.Now().Before(kill) {
		s.job.Terminate()
		s.job.Resume()
	}
}

// recordCut notes the consequences if the given event has made redlatch end a leftover, which might have been part of the work.
func (s *supervisor) recordCut(cause event) {
	switch {
	case s.leftover == "":
	case cause == lost:
		s.cutOff = true
		s.beginRetention() // at once, because a standby is about to find the lock free
	case cause == overdue:
		s.cutOff = true
	default:
		s.lateSignal = s.lastSignal
	}
}

// scheduleKill kills the known processes at the right time for a SIGTERM that is sent now, even if the supervisor is then
// busy with a search. It returns that time, and is safe for concurrent use.
func (s *supervisor) scheduleKill() time.Time {
	kill := s.killAt()
	time.AfterFunc(time.Until(kill), s.job.KillKnown)
	return kill
}

// receive handles a signal for redlatch, and returns the resulting events.
func (s *supervisor) receive(received syscall.Signal) []event {
	if received == syscall.SIGHUP && !s.job.HasTerminal() { // a daemon's signal to reload, which would kill its workers
		s.stopped = s.stopped || s.state == running || s.state == settling
		s.job.Reload()
		return nil
	}
	if s.state == running || s.state == settling || s.state == outliving || s.state == lingering {
		s.stopped = true
	}
	s.lastSignal = received
	if s.keeper != "" {
		s.lateSignal = received
	}
	if received == syscall.SIGTERM {
		return []event{sigterm}
	}
	s.forward(received)
	return []event{stopSignal}
}

// forward passes a signal other than SIGTERM on to the job.
func (s *supervisor) forward(received syscall.Signal) {
	if !s.job.HasEnded() {
		s.signalled = true
	}
	switch {
	case received != syscall.SIGINT:
	case s.job.HasEnded():
		s.interrupted = true
	case job.SharesCtrlC():
		s.ctrlC = true
	}
	s.job.Signal(received)
}

// exitedInTime reports whether the command, which has ended, has exited under the lock. If redlatch was stopped, the
// watchdog may have ended the command, so the lock's context must check the clock.
func (s *supervisor) exitedInTime() bool {
	return s.job.Status().Exited() && s.lock.Context().Err() == nil && !s.pastMaxHold()
}
