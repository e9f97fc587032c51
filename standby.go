package redlatch

import (
	"context"
	"errors"
	"time"

	"github.com/redlatch/redlatch/internal/chans"
	"github.com/redlatch/redlatch/internal/config"
	"github.com/redlatch/redlatch/internal/dropin"
	"github.com/redlatch/redlatch/internal/lock/lease"
	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/internal/owner"
	"github.com/redlatch/redlatch/internal/scope"
	"github.com/redlatch/redlatch/internal/survey"
	"github.com/redlatch/redlatch/quorum"
)

const (
	// After a job, its key is retained for config.MaxAfterJob, or for the duration of Once if that is shorter. A standby polls
	// pollsAfterJob times in that time. Replicas must agree on it, so it depends on no option.
	pollsAfterJob = 4

	// The pause between two polls is also at most 1/pauseShare of the time so far, so that the standbys of a short job return soon.
	pauseShare = 4
	minPause   = 50 * time.Millisecond

	// A value that stays for longer than this counts as a holder, even if the nodes that answer in time disagree.
	longestSplitVote = time.Second
)

// A standby is a call of Once that waits until the job has finished elsewhere, or until it must run the job itself. It polls,
// because a wait queue would hand it the lock without showing it a retained key. Only the goroutine of the call uses it.
type standby struct {
	mutex  *Mutex
	called time.Time

	firstSeen map[string]time.Duration // when each value was first found, counted from the call
	sawHolder bool                     // two polls have found the same holder
	err       error                    // why the latest poll has not acquired the lock; nil before the first one
}

// standBy implements [Mutex.enter] for Once. It returns dropin.ErrDone if the job has succeeded elsewhere.
func (m *Mutex) standBy(work context.Context, call *scope.CallContext) (*lockContext, error) {
	s := &standby{mutex: m, called: m.terms.Machine.Now(), firstSeen: make(map[string]time.Duration)}
	if err := m.checkOnce(call); err != nil {
		return nil, m.reportFailure(call, s.called, false, err)
	}
	for {
		l, err := s.acquire(call)
		if err != nil {
			return nil, err
		}
		c, err := newLockContext(work, call, l, s.workDelay())
		if err == nil {
			c.standby = s
			return c, nil
		}
		if !errors.Is(err, ErrLost) || !s.pause(call) { // a lock that is lost during the delay leaves the job undone
			return nil, m.addEnd(call, err)
		}
	}
}

// acquire polls until it has the lock, and calls the hooks. They learn nothing of the time before the last poll, which is
// no contention.
func (s *standby) acquire(ctx context.Context) (*acquisition, error) {
	m := s.mutex
	for {
		start := m.clock()
		result := m.locker.line.Try(ctx, &m.engine, m.budgetWithin(m.maxWait-s.elapsed()))
		l, err := m.accept(result)
		if err == nil {
			return l, m.reportAcquire(ctx, start, l, false, nil)
		}
		if s.err == nil || ctx.Err() == nil { // a try that was cut short tells less than the previous one
			s.err = err
		}

		keys := s.read(ctx, result.Failure)
		if keys.showSuccess(m.locker.nodes.Rule) {
			scope.WaitForCleanup(ctx)
			m.notify(ctx, Event{Kind: Skipped, Took: s.elapsed()})
			return nil, dropin.ErrDone
		}
		s.recordHolder(keys)
		if errors.Is(err, ErrConfig) || !s.pause(ctx) {
			return nil, m.reportAcquire(ctx, s.called, nil, false, s.failure())
		}
	}
}

// A sighting is what one poll has found on the nodes that have not granted the lock.
type sighting struct {
	owners   map[string]quorum.Set // the nodes of each value
	retained quorum.Set
	failed   quorum.Set
}

// read returns the keys that have made a try fail with f. A node that refuses all locks, as in the pause after a restart, tells
// nothing about its key, and a pool of redsync may not name the holder. So read asks for those keys, or they might expire unseen.
func (s *standby) read(ctx context.Context, f *lease.Failure) (found sighting) {
	found.owners = make(map[string]quorum.Set)
	var unread quorum.Set
	for _, r := range f.Nodes {
		taken := r.Err == dropin.ErrOther
		if !taken {
			found.failed = found.failed.With(r.Node)
		}
		if request.Refused(r.Err) || taken && r.Owner == "" {
			unread = unread.With(r.Node)
		} else {
			found.add(r.Node, r.Owner)
		}
	}
	if unread == 0 {
		return found
	}

	m, reader := s.mutex, s.mutex.reader()
	ctx, cancel := context.WithTimeout(ctx, reader.Limits.QuorumTimeout) // a pool may ignore its timeouts
	defer cancel()
	read := func(ctx context.Context, i int) (string, error) {
		return reader.Holder(ctx, m.locker.nodes.All[i], m.engine.Key)
	}
	for i, reply := range survey.Each(ctx, unread, m.locker.background.Go, read) {
		found.add(i, reply.Value) // after an error, the next poll tries again
	}
	return found
}

// add records the value of a node's key, which is empty if there is none.
func (found *sighting) add(node int, value string) {
	if owner.IsRetained(value) {
		found.retained = found.retained.With(node)
	}
	if value != "" {
		found.owners[value] = found.owners[value].With(node)
	}
}

// showSuccess reports whether the job has finished. A retained key beside a working quorum without one can be the rest of a
// retention that has failed.
func (found sighting) showSuccess(rule quorum.Rule) bool {
	return found.retained != 0 && survey.Blocks(rule, found.retained|found.failed)
}

// recordHolder updates s.firstSeen and s.sawHolder after a poll. Different values without a quorum can be those of a split vote,
// which lasts for several polls beside a slow node. So such a value must outlast that vote.
func (s *standby) recordHolder(found sighting) {
	if s.sawHolder {
		return
	}
	now := s.elapsed()
	for value, nodes := range found.owners {
		first, seen := s.firstSeen[value]
		won := s.mutex.locker.nodes.Rule.Judge(quorum.Votes{Yes: nodes}) == quorum.Won
		switch {
		case !seen:
			s.firstSeen[value] = now
		case won, len(found.owners) == 1, now-first > longestSplitVote:
			s.sawHolder = true
		}
	}
}

// pause waits until the next poll is due. It returns false if the call must end instead.
func (s *standby) pause(ctx context.Context) bool {
	m := s.mutex
	elapsed := s.elapsed()
	if elapsed >= m.maxWait {
		return false
	}
	pause := min(max(elapsed/pauseShare, minPause), s.afterJob()/pollsAfterJob)
	pause -= m.terms.Machine.N(pause / 3) // standbys that poll together would split the vote
	chans.SleepEither(min(pause, m.maxWait-elapsed), ctx.Done(), m.locker.closed)
	return ctx.Err() == nil && !m.locker.isClosed()
}

// failure returns the error of a call that gives up.
func (s *standby) failure() error {
	if s.mutex.locker.isClosed() {
		return s.mutex.failed(ErrClosed, s.err)
	}
	return s.err
}

// workDelay returns how long the job waits after the lock has been acquired.
//
// Exclusion: if the servers have lost the key of the holder, that holder can work for up to one more expiry.
func (s *standby) workDelay() delay {
	d := s.mutex.workDelay()
	if s.sawHolder {
		return delay{length: max(d.length, s.mutex.terms.Expiry), reported: true}
	}
	return d
}

// retention returns how long the servers must keep the key of a job that has just succeeded. Counted from a late takeover,
// the duration of Once would swallow the next tick.
func (s *standby) retention() time.Duration {
	return max(s.mutex.terms.MinHold-s.elapsed(), s.afterJob())
}

// afterJob returns how long the key of a job is retained at least, so that each standby sees it.
func (s *standby) afterJob() time.Duration { return min(s.mutex.terms.MinHold, config.MaxAfterJob) }

// elapsed returns the time since the call began.
func (s *standby) elapsed() time.Duration { return s.mutex.terms.Machine.Now().Sub(s.called) }
