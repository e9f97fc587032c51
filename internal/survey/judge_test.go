package survey

import (
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/quorum"
)

func TestJudgeFindsASoleHolder(t *testing.T) {
	type replies = []Reply[protocol.Entry]
	key := func(value string, ttl time.Duration) Reply[protocol.Entry] {
		return Reply[protocol.Entry]{Value: protocol.Entry{Held: true, Value: value, TTL: ttl}}
	}
	readers := func(ids protocol.ReaderIDs) Reply[protocol.Entry] {
		r := key(protocol.ReadersMarker, time.Hour)
		r.Value.Readers = ids
		return r
	}
	shortReader := readers("y")
	shortReader.Value.TTL = time.Minute
	sole := func(ttl time.Duration) Lock { return Lock{Verdict: Held, Value: "a", TTL: ttl, Minority: true} }
	majority := func(n int) quorum.Rule { return quorum.Majority(quorum.First(n)) }
	joint := quorum.Joint(quorum.First(1), quorum.First(3))
	a, b := key("a", time.Hour), key("b", time.Hour)
	free, silent := Reply[protocol.Entry]{}, Reply[protocol.Entry]{Err: pool.ErrNoAnswer}
	for _, test := range []struct {
		name    string
		rule    quorum.Rule
		replies replies
		want    Lock
	}{
		{"one of two", majority(2), replies{a, free}, sole(time.Hour)},
		{"no expiry", majority(2), replies{free, key("a", protocol.NoExpiry)}, sole(protocol.NoExpiry)},
		{"unknown expiry", majority(2), replies{key("a", 0), free}, sole(0)},
		{"two of four", majority(4), replies{key("a", time.Minute), a, free, free}, sole(time.Minute)},
		{"the old server", joint, replies{a, free, silent}, sole(time.Hour)},
		{"the new servers", joint, replies{free, a, key("a", time.Minute)}, sole(time.Minute)},
		{"two values", joint, replies{a, free, b}, Lock{Verdict: Undecided, Contested: true}},
		{"a split vote", majority(3), replies{a, free, b}, Lock{Verdict: Undecided}},
		{"an empty second value", majority(2), replies{key("", time.Hour), a}, Lock{Verdict: Undecided, Contested: true}},
		{"one of three", majority(3), replies{a, free, silent}, Lock{Verdict: Undecided}},
		{"no quorum answers", majority(2), replies{a, silent}, Lock{Verdict: Unknown}},
		{"old readers", majority(2), replies{readers("x y"), free}, Lock{Verdict: Held, Value: protocol.ReadersMarker, TTL: time.Hour, Readers: 2, Minority: true}},
		{"readers of both stages", majority(2), replies{readers("x y"), readers("y")}, Lock{Verdict: Held, Value: protocol.ReadersMarker, TTL: time.Hour, Readers: 2}},
		{"the old reader lasts longer", majority(2), replies{readers("x y"), shortReader}, Lock{Verdict: Held, Value: protocol.ReadersMarker, TTL: time.Hour, Readers: 2}},
	} {
		if got := Judge(test.rule, test.replies); got != test.want {
			t.Errorf("%s: got %+v, want %+v", test.name, got, test.want)
		}
	}
}
