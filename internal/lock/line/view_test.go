package line

import (
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/lock/node"
	"github.com/redlatch/redlatch/internal/lock/round"
	"github.com/redlatch/redlatch/internal/lock/tasks"
	"github.com/redlatch/redlatch/internal/proof/bubble"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool/memory"
	"github.com/redlatch/redlatch/quorum"
)

// testNodes returns n nodes. A majority of these nodes is a quorum.
func testNodes(n int) *round.Nodes {
	ns := &round.Nodes{Rule: quorum.Majority(quorum.First(n)), Background: new(tasks.Group)}
	for range n {
		ns.All = append(ns.All, node.New(node.Describe(memory.New()), new(node.Server), ns.Background))
	}
	return ns
}

func TestNextRequest(t *testing.T) {
	const ms, never = time.Millisecond, -1
	now := time.Now()
	after := func(d time.Duration) time.Time {
		if d == never {
			return time.Time{}
		}
		return now.Add(d)
	}
	for _, test := range []struct {
		rule         string
		place        int
		cue          cue
		customDelays bool
		free, soon   time.Duration // after the latest answers, or never
		poll         time.Duration
		expiry       time.Duration
		want         time.Duration // after the latest answers
	}{
		{"the first client asks four times a second although it is notified", 1, byNotices, false, never, never, time.Second, 8 * time.Second, 250 * ms},
		{"the first client asks at its retry delays alone if the user has chosen them", 1, byNotices, true, never, never, time.Second, 8 * time.Second, 8 * time.Second},
		{"the first client asks after ten seconds at the latest", 1, byNotices, true, never, never, time.Second, time.Hour, 10 * time.Second},
		{"the second client asks after a second", 2, byNotices, false, never, never, time.Second, 8 * time.Second, time.Second},
		{"the second client asks after a second, even if the user has chosen the retry delays", 2, byNotices, true, never, never, time.Second, 8 * time.Second, time.Second},
		{"a client far back asks after a second", 9, byNotices, false, never, never, time.Second, 8 * time.Second, time.Second},
		{"a client with a short expiry asks at most four times a second", 9, byNotices, false, never, never, time.Second, 10 * ms, 250 * ms},
		{"the first client polls if it is not notified", 1, byPolls, false, never, never, 10 * ms, 8 * time.Second, 10 * ms},
		{"a client that does not know its place polls like the first one", protocol.Joined, byPolls, false, never, never, 10 * ms, 8 * time.Second, 10 * ms},
		{"the third client polls nine times less often", 3, byPolls, false, never, never, 10 * ms, 8 * time.Second, 90 * ms},
		{"a client far back polls four times a second", 1 << 30, byPolls, false, never, never, 50 * ms, 8 * time.Second, 250 * ms},
		{"a client without a wait queue does not poll", 0, byPolls, false, never, never, 200 * ms, 8 * time.Second, 8 * time.Second},
		{"the first client asks when the key must have expired", 1, byNotices, true, 3 * time.Second, never, time.Second, 8 * time.Second, 3 * time.Second},
		{"the third client asks 100 milliseconds later than the first", 3, byNotices, false, 300 * ms, never, time.Second, 8 * time.Second, 400 * ms},
		{"a client without a wait queue asks when the key must have expired", 0, byPolls, false, 3 * time.Second, never, time.Second, 8 * time.Second, 3 * time.Second},
		{"a client that does not know its place asks when the key must have expired", protocol.Joined, byNotices, false, 3 * time.Second, never, time.Second, 8 * time.Second, 3 * time.Second},
		{"a client asks soon if no other can hold the lock", 3, byNotices, false, never, 7 * ms, time.Second, 8 * time.Second, 7 * ms},
		{"a client does not poll during the delay after a split vote", 1, byPolls, false, never, 7 * ms, ms, 8 * time.Second, 7 * ms},
		{"a client asks at the earliest of these times", 1, byNotices, false, 20 * ms, 30 * ms, time.Second, 8 * time.Second, 20 * ms},
	} {
		v := view{at: now, place: test.place, cue: test.cue, free: after(test.free), soon: after(test.soon), poll: test.poll}
		if got := v.next(test.expiry, test.customDelays).Sub(now); got != test.want {
			t.Errorf("%s: got %v, want %v", test.rule, got, test.want)
		}
	}
}

func TestPollDelay(t *testing.T) {
	const ms = time.Millisecond
	now := time.Now()
	for _, test := range []struct{ held, want time.Duration }{
		{200 * ms, 10 * ms}, {10 * ms, ms}, {time.Hour, 50 * ms},
	} {
		w := queued{holderSince: now.Add(-test.held)}
		if got := w.pollDelay(now); got != test.want {
			t.Errorf("same holder for %v: got %v, want %v", test.held, got, test.want)
		}
	}
}

func TestTryWithoutRequest(t *testing.T) {
	for _, test := range []struct {
		rule         string
		place        int
		cue          cue
		customDelays bool
		want         bool
	}{
		{"the first client sends no request for a try if it is notified", 1, byNotices, false, true},
		{"the first client asks at each try if the user has chosen the retry delays", 1, byNotices, true, false},
		{"the second client sends no request for a try if it is notified", 2, byNotices, false, true},
		{"the second client sends no request for a try, even if the user has chosen the retry delays", 2, byNotices, true, true},
		{"a client that is not notified asks at each try", 2, byPolls, false, false},
		{"the first client asks at each try if it is not notified", 1, byPolls, false, false},
		{"a client that does not know its place asks at each try", protocol.Joined, byNotices, false, false},
		{"a client without a wait queue asks at each try", 0, byNotices, false, false},
	} {
		v := view{place: test.place, cue: test.cue}
		if got := v.skipsTry(test.customDelays); got != test.want {
			t.Errorf("%s: got %v, want %v", test.rule, got, test.want)
		}
	}
}

func TestViewOfAnswers(t *testing.T) {
	const ms = time.Millisecond
	now := time.Now()
	other := func(place int, ttl time.Duration) protocol.Answer {
		return protocol.Answer{State: protocol.Other, Place: place, TTL: ttl}
	}
	mine := protocol.Answer{State: protocol.Yes, Place: protocol.Joined}
	for _, test := range []struct {
		rule      string
		answers   []protocol.Answer
		notifying quorum.Set // nodes that send notifications
		want      view
	}{
		{"the place is the best of all nodes", []protocol.Answer{other(3, 0), other(2, 0), other(4, 0)}, 0, view{place: 2}},
		{"a known place is better than an unknown one", []protocol.Answer{other(protocol.Joined, 0), other(3, 0), other(protocol.Joined, 0)}, 0, view{place: 3}},
		{"the place may be unknown on all nodes", []protocol.Answer{other(0, 0), other(protocol.Joined, 0), other(0, 0)}, 0, view{place: protocol.Joined}},
		{"there may be no wait queues", []protocol.Answer{other(0, 0), other(0, 0), other(0, 0)}, 7, view{}},
		{"a node that has granted the lock does not report a place", []protocol.Answer{mine, other(2, 0), other(2, 0)}, 7, view{place: 2, cue: byNotices}},
		{"notifications of a quorum are enough", []protocol.Answer{other(1, 0), other(1, 0), other(1, 0)}, 3, view{place: 1, cue: byNotices}},
		{"notifications of a minority are not enough", []protocol.Answer{other(1, 0), other(1, 0), other(1, 0)}, 4, view{place: 1}},
		{"the lock is free when a quorum of keys has expired", []protocol.Answer{other(1, 9*ms), other(1, 3*ms), other(1, 5*ms)}, 0, view{place: 1, free: now.Add(6 * ms)}},
		{"the client's own nodes need not expire", []protocol.Answer{other(1, 9*ms), mine, other(1, 5*ms)}, 0, view{place: 1, free: now.Add(6 * ms)}},
		{"nothing is known if too few nodes report when their keys expire", []protocol.Answer{other(1, 0), other(1, 0), other(1, 5*ms)}, 0, view{place: 1}},
	} {
		nodes := testNodes(len(test.answers))
		tally := &round.Tally{Answers: test.answers}
		for i, a := range test.answers {
			tally.Votes.Cast(i, a.State == protocol.Yes)
			inbox := new(node.Inbox)
			inbox.Open.Store(test.notifying.Has(i))
			nodes.All[i].Inbox.Store(inbox)
		}
		if got, want := quorumNotifies(tally, nodes), test.want.notified(); got != want {
			t.Errorf("%s: got notifications of a quorum: %v, want %v", test.rule, got, want)
		}
		test.want.asked, test.want.at = now.Add(-ms), now
		got := view{soon: now, poll: ms, booked: true} // nothing of an earlier request stays
		got.update(tally, nodes.Rule, test.want.cue, test.want.asked, now)
		if got != test.want {
			t.Errorf("%s: got %+v, want %+v", test.rule, got, test.want)
		}
	}
}

func TestAskWithinKeepsEarlierTime(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var v view
		for _, test := range []struct{ after, want time.Duration }{{20, 20}, {30, 20}, {10, 10}} {
			v.askWithin(test.after)
			if got := time.Until(v.soon); got != test.want {
				t.Errorf("after askWithin(%v): the next request is due after %v, want %v", test.after, got, test.want)
			}
		}
	})
}
