// Package standby contains the rules of Once. A call stands by until its job has succeeded elsewhere, or until it must run the job
// itself. It polls, because a wait queue would hand it the lock without showing it a retained key.
//
//	the key                                        the call
//	is free                                        runs the job; after one expiry, if it has seen a holder
//	is free, after two holders have died           abandons the job
//	has a holder                                   polls again
//	is retained, and covers the call               is done
//	is retained only for the standbys of its run   is a new tick: it replaces the key, and runs the job
//	has replaced a success that covers the call    is done
//	lasts longer than the call's expiry            fails, because it may mark another program's finished job
//
// Invariant: a success covers the calls that began before the end of its duration, or of its job, and no others.
package standby

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/internal/chans"
	"github.com/redlatch/redlatch/internal/config"
	"github.com/redlatch/redlatch/internal/lock/lease"
	"github.com/redlatch/redlatch/internal/lock/line"
	"github.com/redlatch/redlatch/internal/owner"
	"github.com/redlatch/redlatch/internal/survey"
)

const (
	// After a job, its key is retained for config.MaxAfterJob, or for the duration of Once if that is shorter. A standby polls
	// pollsAfterJob times in that time. Replicas must agree on it, so it depends on no option.
	pollsAfterJob = 4

	// The pause between two polls is also at most 1/pauseShare of the time so far, so that the standbys of a short job return soon.
	pauseShare = 4
	minPause   = 50 * time.Millisecond

	// If polls wait at the Gate, a retention lasts longer by backlogFactor times that wait, because other replicas can be slower.
	backlogFactor = 4

	// returnTime is the time after an outage in which the last holder repeats its retention. Its heartbeat takes a second, and
	// go-redis may need another one to dial again.
	returnTime = 3 * time.Second

	// maxDeaths is the number of dead holders after which a standby blames the job.
	maxDeaths = 2
)

// A Call describes a call of Once.
type Call struct {
	Lock    *lease.Lock // its minimum hold is the duration of Once
	Line    *line.Line
	Reader  survey.Reader
	Gate    *Gate
	Closed  <-chan struct{} // is closed together with the Locker
	Began   time.Time
	MaxWait time.Duration
	Budget  func(left time.Duration) line.Budget // for a try that has so much of MaxWait left
}

// A Standby is a running call of Once. Only the goroutine of the call uses it.
type Standby struct {
	call    Call
	holders holders
	blind   bool           // too few nodes have answered the latest poll
	failure *lease.Failure // why the latest poll has not acquired the lock; nil before the first one

	longestWait time.Duration // of a poll at the Gate
}

// New returns the Standby for a call that has just begun.
func New(c Call) *Standby { return &Standby{call: c} }

// A Result is the end of [Standby.Wait]. It has a held lock, a failure, or the flag Done.
type Result struct {
	line.AcquireResult
	Polled time.Time // when the try began that has acquired the lock
	Done   bool      // the job has succeeded elsewhere
}

// Wait polls until the call has the lock, the job has succeeded elsewhere, or the call must end.
func (s *Standby) Wait(ctx context.Context) Result {
	var earlier line.Finished
	for {
		result, found := s.poll(ctx, earlier)
		if result.Failure == nil && s.mayMissRetention() {
			s.giveWay(ctx, result.HeldLock)
			continue
		}
		if result.Failure == nil {
			return s.accept(ctx, result, found.polled)
		}
		s.blind = survey.Blocks(s.call.Lock.Nodes.Rule, found.silent)
		if s.failure == nil || ctx.Err() == nil { // a try that was cut short tells less than the previous one
			s.failure = result.Failure
		}

		if s.showsSuccess(ctx, found) {
			return Result{Done: true}
		}
		if failure := s.obstacle(found); failure != nil {
			return failed(failure)
		}
		s.holders.record(found, s.call.Lock.Nodes.Rule)

		tried := earlier
		earlier = found.replaceable(s.call.Began)
		isNewTick := earlier.Value != "" && tried.Value == "" && ctx.Err() == nil
		if !isNewTick && !s.Pause(ctx) {
			return failed(s.lastFailure())
		}
	}
}

// poll tries to acquire the lock, and otherwise reads its keys. The key of the earlier tick counts as free.
func (s *Standby) poll(ctx context.Context, earlier line.Finished) (line.AcquireResult, sighting) {
	leave := s.takeSeat(ctx)
	defer leave()
	polled := s.call.Lock.Machine.Now()
	if chans.Closed(s.call.Closed) {
		return line.AcquireResult{Failure: &lease.Failure{Reason: lease.Closed}}, sighting{}
	}
	result := s.call.Line.TryReplacing(ctx, s.call.Lock, s.call.Budget(s.call.MaxWait-s.elapsed()), earlier)
	if result.Failure == nil {
		return result, sighting{polled: polled}
	}
	return result, s.read(ctx, result.Failure, polled)
}

func failed(f *lease.Failure) Result { return Result{Failure: f} }

// mayMissRetention reports whether the holder may have finished the job in an outage that has just ended, and whether the call has
// the time to find that out.
func (s *Standby) mayMissRetention() bool {
	return s.blind && s.holders.certain && s.elapsed()+returnTime < s.call.MaxWait
}

// giveWay releases a lock that the call has just acquired, and waits until the last holder could have retained the key.
func (s *Standby) giveWay(ctx context.Context, held line.HeldLock) {
	s.release(ctx, held, lease.Ending{})
	s.blind = false
	chans.SleepEither(returnTime, ctx.Done(), s.call.Closed)
}

// accept returns the result of a try that has acquired the lock.
func (s *Standby) accept(ctx context.Context, r line.AcquireResult, polled time.Time) Result {
	s.holders.change(holder{}, s.call.Lock.Machine.Now())
	if s.holders.deaths < maxDeaths {
		return Result{AcquireResult: r, Polled: polled}
	}
	s.abandon(ctx, r.HeldLock)
	return failed(&lease.Failure{Reason: lease.Abandoned})
}

// abandon keeps the lock taken for the rest of the duration, because a replica that has just restarted has seen no holder die.
func (s *Standby) abandon(ctx context.Context, held line.HeldLock) {
	var ending lease.Ending
	if rest := s.restOfDuration(); rest > 0 {
		ending.Retain = rest
		ending.Successor = owner.Abandoned(s.call.Lock.Machine.Bytes())
	}
	s.release(ctx, held, ending)
}

// release ends a lock under which no job has begun. After a failure, the release is repeated in the background.
func (s *Standby) release(ctx context.Context, held line.HeldLock, ending lease.Ending) {
	ending.AfterWork = true // the program may exit when the call returns
	held.Lease.End()
	s.call.Line.ReleaseAndWakeNext(ctx, s.call.Lock, held, ending)
}

// showsSuccess reports whether a run has succeeded for this call. The client then remembers the retained key.
func (s *Standby) showsSuccess(ctx context.Context, found sighting) bool {
	k := s.call.Lock
	covering := found.where(func(key key) bool { return key.covers(s.call.Began) })
	if found.leavesNoQuorum(covering, k.Nodes.Rule) { // beside a working quorum, the key can be the rest of a failed retention
		k.Remember(ctx, found.retained(covering))
		return true
	}
	following := found.following(s.holders.latest, s.call.Began)
	return survey.Blocks(k.Nodes.Rule, following) // on a minority, the key can be older than a failover of the others
}

// obstacle returns why the call must not stand by any longer, or nil.
func (s *Standby) obstacle(found sighting) *lease.Failure {
	k := s.call.Lock
	abandoned := found.where(func(key key) bool { return owner.IsAbandoned(key.value) })
	switch {
	case s.failure.Has(lease.Hopeless | lease.DataKey), s.failure.Matches(config.Err):
		return s.failure
	case found.leavesNoQuorum(abandoned, k.Nodes.Rule):
		return &lease.Failure{Reason: lease.Abandoned}
	case found.outlasts(k.Expiry, k.Nodes.Rule):
		return &lease.Failure{Reason: lease.Taken, Detail: lease.LongKey, Nodes: s.failure.Nodes, Outvoted: s.failure.Outvoted}
	}
	return nil
}

// Pause waits until the next poll is due. It returns false if the call must end instead.
func (s *Standby) Pause(ctx context.Context) bool {
	elapsed := s.elapsed()
	if elapsed >= s.call.MaxWait {
		return false
	}
	pause := min(elapsed/pauseShare, s.afterJob()/pollsAfterJob)
	pause = min(pause, s.holders.latest.nextLook(s.call.Lock.Machine.Now()))
	pause = max(pause, minPause)
	pause -= s.call.Lock.Machine.N(pause / 3) // standbys that poll together would split the vote
	chans.SleepEither(min(pause, s.call.MaxWait-elapsed), ctx.Done(), s.call.Closed)
	return ctx.Err() == nil && !chans.Closed(s.call.Closed)
}

// lastFailure returns the failure of a call that stops waiting.
func (s *Standby) lastFailure() *lease.Failure {
	if chans.Closed(s.call.Closed) && !s.failure.Has(lease.Closed) {
		return &lease.Failure{Reason: lease.Closed, Earlier: s.failure}
	}
	return s.failure
}

// TakesOver reports whether the job must wait for one expiry after the lock has been acquired.
//
// Exclusion: if the servers have lost the key of a holder, that holder can work for up to one more expiry.
func (s *Standby) TakesOver() bool { return s.holders.certain }

// Retention returns how long the servers must keep the key of a job that has just succeeded. The tail is the last part of that
// time, which is beyond the duration of Once. Counted from a late takeover, that duration would swallow the next tick.
func (s *Standby) Retention() (retain, tail time.Duration) {
	rest := s.restOfDuration()
	wait := max(s.call.Gate.backlog(), s.longestWait) // the last jobs of a tick leave no backlog behind
	forStandbys := min(s.afterJob()+backlogFactor*wait, owner.MaxTail)
	retain = max(rest, forStandbys)
	return retain, retain - rest
}

// restOfDuration returns what is left of the duration of Once, or 0.
func (s *Standby) restOfDuration() time.Duration { return max(s.call.Lock.MinHold-s.elapsed(), 0) }

// afterJob returns how long the key of a job is retained at least, so that each standby sees it.
func (s *Standby) afterJob() time.Duration { return min(s.call.Lock.MinHold, config.MaxAfterJob) }

// elapsed returns the time since the call began.
func (s *Standby) elapsed() time.Duration { return s.call.Lock.Machine.Now().Sub(s.call.Began) }
