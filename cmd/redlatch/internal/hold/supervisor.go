//go:build unix

package hold

import (
	"context"
	"syscall"
	"time"

	"github.com/redlatch/redlatch/cmd/redlatch/internal/job"
	"github.com/redlatch/redlatch/internal/display"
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
	probe  <-chan time.Time // when to call warn; nil after the warning
	probes backoff

	signalled bool   // the command has received a signal, so its exit may have left work undone
	cutShort  bool   // redlatch has ended the command itself
	leftover  string // a process that has outlived the command, and that redlatch has ended
	daemon    string // a process that outlives the lock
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
				s.enter(next)
				break
			}
		}
	}
}

// await blocks until something happens, and returns the resulting events, the most important one first.
func (s *supervisor) await() []event {
	select {
	case received := <-s.signals:
		if s.state == running || s.state == settling || s.state == lingering {
			s.stopped = true
		}
		if received == syscall.SIGTERM {
			return []event{sigterm}
		}
		s.forward(received)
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
		s.warn()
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
	if s.Once > 0 && s.job.Status().ExitStatus() == 0 {
		return []event{claimed, exited}
	}
	return []event{exited}
}

// ifAwaited returns the channel of an event, or nil if the event has no effect. A closed channel is always ready.
func (s *supervisor) ifAwaited(e event, occurred <-chan struct{}) <-chan struct{} {
	if _, found := transitions[s.state][e]; !found {
		return nil
	}
	return occurred
}

// enter begins a state.
func (s *supervisor) enter(next state) {
	s.state, s.timer = next, nil
	s.poll, s.polls = time.After(0), backoff{time.Millisecond, longestPoll}
	switch next {
	case settling:
		s.timer, s.poll = time.After(signalLag), nil
	case draining:
		s.job.Terminate()
	case lingering:
		s.timer = time.After(s.Grace)
	case ending:
		s.end()
	case killing:
		s.job.KillKnown()
		if s.probe != nil { // the warning explains why a process survives
			s.probe = time.After(KillMargin)
		}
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
		s.leftover = s.job.Leftover()
	}
	if time.Now().Before(kill) {
		s.job.Terminate()
		s.job.Resume()
	}
}

// scheduleKill kills the known processes at the right time for a SIGTERM that is sent now, even if the supervisor is then
// busy with a search. It returns that time, and is safe for concurrent use.
func (s *supervisor) scheduleKill() time.Time {
	kill := s.killAt()
	time.AfterFunc(time.Until(kill), s.job.KillKnown)
	return kill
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

// search looks for the remaining processes, schedules the next search, and returns the events that it has found.
func (s *supervisor) search() (events []event) {
	start := time.Now()
	if s.state == killing {
		s.job.Kill()
	}
	survey := s.job.Poll()
	// If processor time is scarce, the system makes a busy process wait longer than an idle one, even at the deadline.
	rest := min(3*time.Since(start), longestRest)
	s.poll = time.After(max(s.polls.next(), rest))

	s.daemon = survey.Daemon
	if survey.Gone {
		events = append(events, gone)
	}
	if survey.Daemon != "" && s.finished && !s.signalled {
		events = append(events, daemonsOnly)
	}
	if survey.Stuck {
		events = append(events, stuck)
	}
	if survey.Drained {
		events = append(events, drained)
	}
	return events
}

// The pause between two searches grows to longestPoll. After a slow search, it can last up to longestRest.
const (
	longestPoll = 50 * time.Millisecond
	longestRest = 2 * time.Second
)

// A command can switch to another user at any time, as sudo does when it starts. Redlatch therefore checks repeatedly
// that it still has permission to kill all processes of the command. The pauses between these checks grow from
// firstPause to longestPause.
const (
	firstPause   = 10 * time.Millisecond
	longestPause = 10 * time.Second
)

// warn writes a warning if redlatch has no permission to kill a process of the job. Otherwise, it schedules the next check.
func (s *supervisor) warn() {
	name := s.job.Protected()
	if name == "" {
		s.probe = time.After(s.probes.next())
		return
	}
	s.probe = nil
	s.printf("no permission to kill %s, which runs as another user: it may continue after the lock is lost; use sudo redlatch run", display.Text(name))
}

// A backoff is a series of pauses, each twice as long as the last one, up to a limit.
type backoff struct{ pause, limit time.Duration }

// next returns the next pause.
func (b *backoff) next() time.Duration {
	pause := b.pause
	b.pause = min(2*b.pause, b.limit)
	return pause
}
