package line

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/internal/lock/lease"
	"github.com/redlatch/redlatch/quorum"
)

// This file contains the tries that no wait follows. After a split vote, each client releases its keys. The client with the most
// votes asks again at once, and the other clients ask again after random delays.

// maxLastSplits replaces maxSplits for the last try of a wait, because each repetition exceeds the maximum wait.
const maxLastSplits = 3

// tryNow acquires the lock, or fails if another client holds it. If last is true, the call makes no further try, so slow nodes
// must decide a split vote. tryNow also returns the outcome of its last request.
func (c *call) tryNow(ctx context.Context, last bool) (lease.Outcome, *lease.Failure) {
	start := time.Now() // the time limit of the repetitions includes the first request
	o, failure := c.acquireOrAbort(ctx, last)
	if failure == nil {
		return o, nil
	}
	return c.settle(ctx, start, maxSplits, o, failure)
}

// tryPermit is like tryNow for the permit with the given number.
func (c *call) tryPermit(ctx context.Context, permit int, last bool) (lease.Outcome, *lease.Failure) {
	c.permit = permit
	return c.tryNow(ctx, last)
}

// abortLastTry ends a wait whose last try has failed with the outcome o, and returns nil if the call has acquired the lock after
// all. If all contenders of a split vote gave up, the lock would stay free. Counted tries are never repeated.
func (c *call) abortLastTry(ctx context.Context, o *lease.Outcome) *lease.Failure {
	failure := c.abort(ctx, o)
	if o.Votes.Yes == 0 || c.lock.CountsTries() {
		return failure
	}
	_, failure = c.settle(ctx, c.span.since, maxLastSplits, *o, failure)
	return failure
}

// settle asks again while the vote is split, up to the given number of repetitions, and returns the results of the last request. The
// call has begun at start. Its aborted request has had the results o and failure.
func (c *call) settle(ctx context.Context, start time.Time, repetitions int, o lease.Outcome, failure *lease.Failure) (lease.Outcome, *lease.Failure) {
	inTime := ctx
	limit, limited := c.lock.SplitVoteLimit()
	if limited {
		var cancel context.CancelFunc
		inTime, cancel = context.WithDeadline(ctx, start.Add(limit))
		defer cancel()
	}
	for splits := 1; splits <= repetitions; splits++ {
		delay, isSplit := c.delayAfter(&o, splits)
		if !isSplit {
			break
		}
		if limited && time.Since(start)+delay+2*c.roundTrip(&o) > limit { // with a margin, or the limit could cut a grant short
			break
		}
		if !pause(ctx, c.line.closed, delay) {
			return o, c.giveUp(ctx, failure)
		}
		next, nextFailure := c.acquireOrAbort(inTime, false) // on a slow node, it could find the key of the first request
		if next.Ended && ctx.Err() == nil {
			break // the request has outlasted the time limit, which is no error of the caller's context
		}
		o, failure = next, nextFailure
	}
	return o, failure
}

// acquireOrAbort asks for the lock with a new lease, and releases its keys after a failure. For decides, see [lease.Try].
func (c *call) acquireOrAbort(ctx context.Context, decides bool) (lease.Outcome, *lease.Failure) {
	c.newLease()
	o := c.acquire(ctx, lease.Try{Explain: true, Decides: decides, Replaces: c.replaces.Value})
	if o.Won {
		return o, nil
	}
	failure := c.abort(ctx, &o)
	return o, failure
}

// delayAfter reports whether the vote o is split, and when to ask again. The parameter splits counts the split votes in a row.
func (c *call) delayAfter(o *lease.Outcome, splits int) (delay time.Duration, isSplit bool) {
	if o.Ended || o.Verdict != quorum.Lost {
		return 0, false
	}
	switch standing := standingOf(&o.Tally, c.line.nodes, c.lease.Value(), o.Votes.Yes); {
	case standing == leads:
		return 0, true
	case standing == behind, standing == unknown && !o.Taken():
		base := max(c.roundTrip(o), minPoll)
		return base + c.lock.Machine.N(base*time.Duration(splits)), true
	}
	return 0, false // another client may hold the lock, or too few nodes answer
}

// roundTrip returns how long a further request needs after o. The duration of o can include the wait for a failed node. After a delay
// of that length, the winner could have finished, and the client would repeat the work.
func (c *call) roundTrip(o *lease.Outcome) time.Duration {
	return min(o.Elapsed, c.line.nodes.LongestTrip(&o.Tally))
}
