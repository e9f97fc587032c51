//go:build unix

package hold

import (
	"time"

	"github.com/redlatch/redlatch/internal/display"
)

// This file contains the supervisor's searches for the processes of the job.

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

	switch {
	case s.state != outliving:
		s.keeper = ""
	case s.LeavesProcesses:
		return []event{gone}
	case s.lock.Context().Err() != nil: // if redlatch was stopped, the watchdog has killed the keeper
		return []event{lost}
	default:
		s.keeper = survey.Keeper
		s.announceKeeper()
	}
	s.daemon = survey.Daemon
	if survey.Gone {
		events = append(events, gone)
	}
	if survey.Daemon != "" && s.finished && !s.signalled {
		events = append(events, daemonsOnly)
	}
	paused := s.state == outliving && !s.job.HasTerminal() // no terminal has stopped the processes, so their work can resume
	if survey.Stuck && !paused {
		events = append(events, stuck)
	}
	if survey.Drained {
		events = append(events, drained)
	}
	return events
}

// announceKeeper tells the user once why the run has not ended, as soon as that is due.
func (s *supervisor) announceKeeper() {
	if s.keeper == "" || s.announceAt.IsZero() || time.Now().Before(s.announceAt) {
		return
	}
	s.announceAt = time.Time{}
	s.polls.limit = patientPoll
	s.printf("%s has exited, but %s still runs, and keeps the lock", display.Text(s.Command[0]), s.keeper)
}

// The pause between two searches grows to longestPoll, and to patientPoll in a wait that can take hours. After a slow search,
// it can last up to longestRest.
const (
	longestPoll = 50 * time.Millisecond
	patientPoll = 250 * time.Millisecond
	longestRest = 2 * time.Second
)

// A command can switch to another user or session at any time, as sudo and su do when they start. Redlatch therefore inspects
// the job repeatedly. The pauses between these inspections grow from firstPause to longestPause.
const (
	firstPause   = 10 * time.Millisecond
	longestPause = 10 * time.Second
)

// inspect warns once if redlatch has no permission to kill a process of the job. It schedules the next inspection.
func (s *supervisor) inspect() {
	if s.state == running {
		s.job.Poll() // for the watchdog, which cannot recognize the session of su -c after su has died with redlatch
	}
	s.probe = time.After(s.probes.next())
	if s.warned {
		return
	}
	if name := s.job.Protected(); name != "" {
		s.warned = true
		s.printf("no permission to kill %s, which runs as another user: it may continue after the lock is lost; use sudo redlatch run", display.Text(name))
	}
}

// A backoff is a series of pauses, each twice as long as the last one, up to a limit.
type backoff struct{ pause, limit time.Duration }

// next returns the next pause.
func (b *backoff) next() time.Duration {
	pause := b.pause
	b.pause = min(2*b.pause, b.limit)
	return pause
}
