package node

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/redlatch/redlatch/pool"
)

func TestReleaseIsComplete(t *testing.T) {
	const ms, timeout = time.Millisecond, 400 * time.Millisecond
	now := time.Now()
	refused := errors.New("refused")
	for _, test := range []struct {
		rule    string
		times   Confirmations
		reused  bool
		backoff time.Duration // of the last failure
		state   pool.State
		err     error

		complete bool
		due      time.Duration // when the release is due again, if it is not complete
		left     Confirmations // how many confirmations the release still needs
	}{
		{"one confirmation is enough if the node has answered the acquire", Once, false, 0, pool.Absent, nil, true, 0, 0},
		{"a release that finds the key is complete", Thrice, false, 0, pool.Yes, nil, true, 0, 0},
		{"a release that finds the key of one acquire is repeated soon for the others", Thrice, true, 0, pool.Yes, nil, false, 5 * ms, 3},
		{"the first release without a key is repeated soon", Thrice, false, 0, pool.Absent, nil, false, 5 * ms, 2},
		{"the second release without a key is repeated after the node timeout", 2, false, 0, pool.Absent, nil, false, timeout, 1},
		{"the key of another client counts as a missing key", Thrice, false, 0, pool.Other, nil, false, 5 * ms, 2},
		{"a release that fails is repeated after 50 ms", Once, false, 0, 0, refused, false, 50 * ms, 1},
		{"the next repetition follows after twice as long", Once, false, 50 * ms, 0, refused, false, 100 * ms, 1},
		{"a release that fails again and again is repeated after a second at the latest", Thrice, false, 800 * ms, 0, refused, false, time.Second, 3},
	} {
		r := release{req: pool.Request{Timeout: timeout, Reused: test.reused}, times: test.times, backoff: test.backoff}
		complete := r.recordAnswer(pool.Answer{State: test.state}, test.err, false, now)
		if complete != test.complete {
			t.Errorf("%s: complete is %v, want %v", test.rule, complete, test.complete)
		}
		if !complete && (r.due.Sub(now) != test.due || r.times != test.left) {
			t.Errorf("%s: the release is due after %v and needs %d confirmations, want %v and %d", test.rule, r.due.Sub(now), r.times, test.due, test.left)
		}
	}
}

func TestReleaseExpires(t *testing.T) {
	now := time.Now()
	for _, test := range []struct {
		rule        string
		until, last time.Duration // from now
		times       Confirmations
		queued      bool          // the release also removes the client from the wait queue
		backoff     time.Duration // of the last failure
		want        bool
	}{
		{"a release is needed until the key has expired", 1, time.Hour, Once, false, 0, false},
		{"a release has expired with the key", 0, time.Hour, Once, false, 0, true},
		{"the place in the wait queue lasts longer than the key", 0, time.Hour, Once, true, maxBackoff / 2, false},
		{"a node that has refused the release again and again may have lost the queue", 0, time.Hour, Once, true, maxBackoff, true},
		{"a node that responds has run the acquire by the time when the key must have expired", 0, time.Hour, Thrice, false, 0, true},
		{"a release is dropped in any case after its last time", 1, 0, Thrice, true, 0, true},
	} {
		r := release{req: pool.Request{Again: test.queued}, until: now.Add(test.until), last: now.Add(test.last), times: test.times, backoff: test.backoff}
		if got := r.expired(now); got != test.want {
			t.Errorf("%s: expired is %v, want %v", test.rule, got, test.want)
		}
	}
}

// The release that is due first is sent first. If several releases are due at the same time, they are sent in the order
// of their values. As a result, the order does not depend on the order of the calls, and simulations are reproducible.
func TestReleaseOrder(t *testing.T) {
	now := time.Now()
	of := func(value string, due time.Duration) *release {
		return &release{req: pool.Request{Value: value}, due: now.Add(due)}
	}
	for _, test := range []struct {
		first, second *release
	}{
		{of("b", 0), of("a", 1)},
		{of("a", 0), of("b", 0)},
	} {
		if test.first.compare(test.second) >= 0 || test.second.compare(test.first) <= 0 {
			t.Errorf("the order of %+v and %+v is wrong", test.first, test.second)
		}
	}
	if r := of("a", 0); r.compare(r) != 0 {
		t.Error("a release sorts before itself")
	}
}

func TestNextRelease(t *testing.T) {
	now := time.Now()
	at := func(due time.Duration) *release { return &release{node: new(Node), due: now.Add(due)} }
	for _, test := range []struct {
		rule     string
		releases []*release
		want     int
	}{
		{"there may be no release", nil, -1},
		{"the first may be due first", []*release{at(1), at(2), at(3)}, 0},
		{"a later one may be due first", []*release{at(3), at(1), at(2)}, 1},
	} {
		n := &Server{releases: slices.Clone(test.releases)}
		got := -1
		if due, _ := n.takeDue(now.Add(3)); len(due) == 1 {
			got = slices.Index(test.releases, due[0])
		}
		if got != test.want {
			t.Errorf("%s: got #%d, want #%d", test.rule, got, test.want)
		}
	}
}
