package line

import (
	"slices"
	"time"

	"github.com/redlatch/redlatch/internal/lock/round"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/quorum"
)

const (
	// If the nodes do not notify the first client in a wait queue, the client polls. The delay between two polls is the
	// time for which the client has seen the same holder, divided by pollShare. The delay is at least minPoll and at most
	// maxPoll. The client in place n pauses n² times as long, so the polls of a queue hardly grow with its length.
	pollShare = 20
	minPoll   = time.Millisecond
	maxPoll   = 50 * time.Millisecond

	// maxPlace keeps the square of a place from overflowing. The pause has reached tryEvery long before.
	maxPlace = 1000

	// pollSlack is how much later than planned an announced poll may be: see [protocol.Request.PollsWithin].
	pollSlack = 50 * time.Millisecond

	// tryEvery is how often the first client in a wait queue asks for the lock without being notified. This is needed
	// because the nodes send no notification when the lock is released by a client that does not use wait queues, such
	// as redsync.
	tryEvery = 250 * time.Millisecond

	// watchEvery is how often clients further back in the wait queue ask for the lock. Notifications can be lost, the
	// clients ahead can be frozen, and after a failover, the subscription may still be connected to the old master.
	watchEvery = time.Second

	// headStart is how long a client lets a release of its own process go ahead. A delay that lets the process fall idle
	// would last a millisecond, which is longer than most round trips.
	headStart = time.Microsecond

	// maxWatch limits every delay between two requests, and so does the waiting client's lock expiry.
	maxWatch = 10 * time.Second

	// The first client in a wait queue asks for the lock as soon as the holder's key is due to expire. Each further
	// client asks expiryEach later than the one before it, in case the clients ahead have stopped waiting.
	expiryEach = 50 * time.Millisecond
)

// A cue tells how a waiting client learns that the lock is free.
type cue int

const (
	bySchedule        cue = iota // the keys of other clients block no quorum, or no quorum notifies the client of permits
	byPolls                      // the keys of other clients block the plain lock, and no quorum notifies this client
	byPollsAndNotices            // a quorum would notify the client, but the lock is released silently: see silentTTL
	byNotices                    // a quorum notifies the client, and the client relies on that
)

// A view summarizes the latest answers of the nodes to a waiting client, and tells when that client must ask again.
type view struct {
	asked  time.Time     // when the request was sent
	at     time.Time     // when the nodes answered; zero before the first request
	place  int           // the client's best place in any queue, from 1; protocol.Joined if unknown; 0 without queues
	cue    cue           // how the client learns that the lock is free
	booked bool          // the only node has stored the client's booking
	free   time.Time     // when the keys on a quorum of the nodes are due to expire; zero if unknown
	soon   time.Time     // when to ask again because the lock may be free; zero if another client holds it
	poll   time.Duration // the delay between two polls of the first client in the queue; 0 if only retry delays count
}

// known reports whether the view contains any answers.
func (v *view) known() bool { return !v.at.IsZero() }

func (v *view) notified() bool { return v.cue == byNotices }
func (v *view) hears() bool    { return v.cue == byNotices || v.cue == byPollsAndNotices }
func (v *view) polls() bool    { return v.cue == byPolls || v.cue == byPollsAndNotices }

// forget makes the view unknown.
func (v *view) forget() { *v = view{} }

// update replaces the view by the answers t for a plain lock. The request was sent at the time asked, and the last answer
// has arrived now.
func (v *view) update(t *round.Tally, rule quorum.Rule, learns cue, asked, now time.Time) {
	*v = view{asked: asked, at: now, cue: learns, booked: t.Answers[0].Booked}
	var gone quorum.Set
	type end struct {
		node int
		at   time.Time
	}
	var ends []end
	for i, a := range t.Answers {
		switch {
		case t.Votes.Yes.Has(i):
			gone = gone.With(i)
		case a.State == protocol.Other && a.TTL > 0:
			// The node reports whole milliseconds, so the key can last up to a millisecond longer.
			ends = append(ends, end{i, now.Add(a.TTL).Add(time.Millisecond)})
		}
		if !joined(a) {
			continue
		}
		if v.place == 0 || v.place == protocol.Joined || a.Place > 0 && a.Place < v.place {
			v.place = a.Place
		}
	}
	slices.SortFunc(ends, func(a, b end) int { return a.at.Compare(b.at) })
	for _, e := range ends {
		gone = gone.With(e.node)
		if rule.Judge(quorum.Votes{Yes: gone}) == quorum.Won {
			v.free = e.at
			break
		}
	}
}

// joined reports whether a node has put the client into its wait queue for a plain lock.
func joined(a protocol.Answer) bool { return a.State == protocol.Other && a.Place != 0 }

// quorumNotifies reports whether a quorum of the nodes has put the client into its wait queues, and can notify that client.
func quorumNotifies(t *round.Tally, nodes *round.Nodes) bool {
	var votes quorum.Votes
	for i, a := range t.Answers {
		votes.Cast(i, joined(a) && nodes.All[i].Notifies())
	}
	return nodes.Rule.Judge(votes) == quorum.Won
}

// addWindow adds the answers for some permits of a lock, which have arrived now. The time free is when the first of
// those permits expires, or zero.
func (v *view) addWindow(now time.Time, place int, learns cue, free time.Time) {
	v.at = now
	v.place = place
	v.cue = learns
	v.free = earliest(v.free, free)
}

// pollEvery sets the delay between two polls of the first client in the queue, until the next update.
func (v *view) pollEvery(delay time.Duration) { v.poll = delay }

// skipsTry reports whether the client can rely on notifications instead of sending a request after each retry delay.
// The lock can also become free without a notification, so the client still sends a request at the time given by
// [view.next]. For customDelays, see [waitRules].
func (v *view) skipsTry(customDelays bool) bool {
	return v.notified() && (v.place > 1 || v.place == 1 && !customDelays)
}

// next returns the time at which the client must ask the nodes again, even if its retry delay has not passed.
func (v *view) next(expiry time.Duration, customDelays bool) time.Time {
	next := v.at.Add(min(maxWatch, max(expiry, tryEvery)))
	earlier := func(at time.Time) {
		if !at.IsZero() && at.Before(next) {
			next = at
		}
	}
	earlier(v.soon)
	switch {
	case v.notified() && v.place > 1:
		earlier(v.at.Add(watchEvery))
	case v.skipsTry(customDelays):
		earlier(v.at.Add(tryEvery))
	case v.poll == 0:
	case v.place != 0 && !v.notified() && v.soon.IsZero(): // polls must not cut short the random delay after a split vote
		place := time.Duration(min(max(v.place, 1), maxPlace))
		earlier(v.at.Add(min(v.poll*place*place, tryEvery)))
	}
	if !v.free.IsZero() { // clients further ahead in the queue ask first
		earlier(v.free.Add(time.Duration(max(v.place-1, 0)) * expiryEach))
	}
	return next
}

// followRelease makes the client ask right behind a release, which saves the round trip of the notification. If the request
// overtakes the release, or if another client is first, the client keeps its place. A client that polls must not hurry,
// because the node reserves nothing, and the clients of other processes would never find the lock free.
//
// If the release grants the client's booking, a request would be no faster, and would outdate the grant. The client then asks
// only if the grant is missing after twice the given round trip.
func (v *view) followRelease(grants bool, trip time.Duration) {
	after := headStart
	if grants && v.booked {
		after = max(2*trip, minPoll)
	}
	if v.notified() && v.place <= 1 {
		v.askWithin(after)
	}
}

// askWithin makes sure that the client sends its next request within the given duration.
func (v *view) askWithin(after time.Duration) {
	if at := time.Now().Add(after); v.soon.IsZero() || at.Before(v.soon) {
		v.soon = at
	}
}
