package sim

import (
	"testing"
	"time"

	"github.com/redlatch/redlatch/quorum"
)

// For all combinations of votes, the judge and package quorum agree on whether the votes are a quorum.
func TestNaiveQuorum(t *testing.T) {
	const nodes = 5
	all := quorum.First(nodes)
	for a := quorum.Set(1); a <= all; a++ {
		for b := quorum.Set(1); b <= all; b += 3 {
			for yes := quorum.Set(0); yes <= all; yes++ {
				votes := quorum.Votes{Yes: yes, No: all &^ yes}
				if got, want := (naive{a}).won(yes), quorum.Majority(a).Judge(votes) == quorum.Won; got != want {
					t.Fatalf("%v of %v: got %v, want %v", yes, a, got, want)
				}
				joint := quorum.Joint(a, b)
				if got, want := (naive{a, b}).won(yes), joint.Judge(votes) == quorum.Won; got != want {
					t.Fatalf("%v of %v and %v: got %v, want %v", yes, a, b, got, want)
				}
			}
		}
	}
}

// In this scenario, a waiting client's request is lost, and its connection breaks after the client has released the lock.
// The client must not send the request again.
func TestBrokenConnectionAfterTheRelease(t *testing.T) {
	if o := play(t, generate(328940364675), nil); len(o.violations) > 0 {
		t.Error(o.violations)
	}
}

// In this scenario, a node grants the lock right after the node timeout. The client does not count this vote, and the
// judge must not report that as a violation.
func TestAnswerRightAfterTheNodeTimeout(t *testing.T) {
	if o := play(t, generate(110430), nil); len(o.violations) > 0 {
		t.Error(o.violations)
	}
}

// In this scenario, an old probe is answered after a later request. The node must not count as slow because of that.
func TestOvertakenProbe(t *testing.T) {
	if o := play(t, generate(7761), nil); len(o.violations) > 0 {
		t.Error(o.violations)
	}
}

// A promoted replica has an old counter, and a clock that was set back even further. Its token cannot rise.
func TestOldCounterAheadOfTheClock(t *testing.T) {
	checkSeed(t, 10493220614956, "2-5,7-11,13-15,18-23,25-37,39-40,42")
}

// The context of the only guarded call ends before any reply, so its Locker need not watch the restart guard.
func TestGuardedCallWithoutReply(t *testing.T) {
	checkSeed(t, 555000007351, "0-15,22,24-26")
}

// The deadline of a guarded call on one node decides whether the node's reply obliges the Locker to watch the restart guard.
func TestReplyCountsUntilTheDeadline(t *testing.T) {
	const value = "2.0.0#1" // of the only guarded call
	var attempt *try
	for v, candidate := range play(t, generate(1096282300854), nil).world.judge.tries {
		if legible(v) == value {
			attempt = candidate
		}
	}
	if attempt == nil || !attempt.mutex.direct() || len(attempt.answers) == 0 || attempt.answers[0].at <= attempt.deadline {
		t.Fatalf("got no direct try %s with a reply after its deadline: choose another seed", value)
	}
	reply := attempt.answers[0].at
	for _, test := range []struct {
		deadline time.Duration
		want     bool
	}{{reply - 1, false}, {reply, true}, {reply + 1, true}, {never, true}} {
		attempt.deadline = test.deadline
		if got := attempt.repliedInTime(); got != test.want {
			t.Errorf("with a deadline at %v, the reply at %v counts: got %v, want %v", test.deadline, reply, got, test.want)
		}
	}
}

// While a client raises its fencing token, a third node grants the lock after two thirds of the validity. The try no
// longer counts that grant, so it may wait for the confirmation of the second node.
func TestGrantAfterTwoThirdsOfTheValidity(t *testing.T) {
	const seed, drop = 1073872502037, "0-17,20,22-34,36,38-39"
	checkSeed(t, seed, drop)

	s := generateWithout(t, seed, drop)
	third := s.faults[1] // node 1 hangs
	third.node, third.at = 2, third.at+11*time.Millisecond
	s.faults = append(s.faults, third)
	if _, violation := firstViolation(t, s); violation != "" {
		t.Error(violation)
	}
}

// In this scenario, a top-up waits in its lane. Its key must still expire with the others.
func TestTopUpThatWaitsInItsLane(t *testing.T) {
	if o := play(t, generate(235360280823), nil); len(o.violations) > 0 {
		t.Error(o.violations)
	}
}
