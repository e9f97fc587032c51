package protocol

import (
	"context"
	"errors"
	"math"
	"slices"
	"strings"
	"testing"
	"time"
)

const (
	shaVote  = "EVALSHA vote+acquire "
	shaWaits = "EVALSHA vote+wait "
	shaRaise = "EVALSHA raise+extend 2 k k:redlatch:{k}:fence v 1500 "
)

var (
	quarantine = &ServerError{Message: "QUARANTINE no lock is granted for another 7 ms"}
	noInfo     = &ServerError{Message: "NOPERM this user has no permissions to run the 'info' command"}
)

// An Acquire with Fenced fails if the reply contains no fencing token. An Acquire with Guard fails
// if the server cannot apply the restart guard.
func TestVote(t *testing.T) {
	plain := Request{Op: Acquire, Name: "k", Value: "v", Expiry: 1500 * time.Millisecond}
	fenced, fence, guarded, all, reused := plain, plain, plain, plain, plain
	fenced.Fenced, fence.Fence, guarded.Guard = true, 7, 9999*time.Microsecond
	all.Fenced, all.Fence, all.Guard, all.Explain = true, 7, 9*time.Millisecond, true
	reused.Fenced, reused.Reused = true, true
	wait := all
	wait.Wait, wait.Waited, wait.Inbox, wait.Listens = true, 2*time.Second, "in", true
	waitGuarded, braced, wide := guarded, guarded, guarded
	waitGuarded.Wait, braced.Name, wide.Guard = true, "}", math.MaxInt64
	braced.Wait = true
	extend, extendPlain, others := plain, plain, all
	extend.Op, extend.Fence = Extend, 7
	extendPlain.Op, extendPlain.Fenced, extendPlain.Guard = Extend, true, time.Second
	others.Op = Check

	const ( // the last argument is the empty Request.Look
		voteFenced  = shaVote + "2 k k:redlatch:{k}:fence v 1500 1 0 0 "
		voteGuarded = shaVote + "2 k {redlatch}:guard v 1500 0 0 9 "
		voteAll     = shaVote + "3 k k:redlatch:{k}:fence {redlatch}:guard v 1500 1 7 9 "
		waitVote    = shaWaits + "3 k k:redlatch:{k}:fence {redlatch}:guard v 1500 in 2000000 90000 listens  1 7 9 "
		waitAll     = shaWaits + "4 k k:redlatch:{k}:queue k:redlatch:{k}:fence {redlatch}:guard v 1500 in 2000000 90000 queue listens  1 7 9 "
		waitGuard   = shaWaits + "3 k k:redlatch:{k}:queue {redlatch}:guard v 1500  0 90000 queue  0 0 9 "
	)
	yes := Answer{State: Yes, Fence: 42}
	for _, test := range []struct {
		name    string
		req     Request
		replies []any
		want    Answer
		err     error // errAny means any error; any other value is the expected error
		sent    []string
	}{
		{"fences", fenced, []any{found(1, 0, "", 42)}, yes, nil, []string{voteFenced}},
		{"fences, script not loaded", fenced, []any{noScript, found(1, 0, "", 42)}, yes, nil, []string{voteFenced, "EVAL" + strings.TrimPrefix(voteFenced, "EVALSHA")}},
		{"fences, refused", fenced, []any{found(0, 250, "w", 0)}, Answer{State: Other, Owner: "w", TTL: 250 * time.Millisecond}, nil, []string{voteFenced}},
		{"fences, reply lost, mine", fenced, []any{errClosed, found(0, 1499, "v", 42)}, Answer{State: Yes, Owner: "v", Fence: 42, Resent: true}, nil, []string{voteFenced, voteFenced}},
		{"fences, reply lost, another's with the same value", fenced, []any{errClosed, found(0, 900, "v", 42)}, Answer{State: Other, Owner: "v", TTL: 900 * time.Millisecond, Resent: true}, nil, []string{voteFenced, voteFenced}},
		{"fences of a reused value, reply lost", reused, []any{errClosed, found(0, 1499, "v", 42)}, Answer{Resent: true}, errReused, []string{shaVote + "2 k k:redlatch:{k}:fence v 1500 1 0 0 ", shaVote + "2 k k:redlatch:{k}:fence v 1500 1 0 0 "}},
		{"yes, token 0", fenced, []any{found(1, 0, "", 0)}, Answer{}, errAny, []string{voteFenced}},
		{"yes, no token in the reply", fenced, []any{found(1, 0, "")}, Answer{}, errAny, []string{voteFenced}},
		{"reply of a SET", fenced, []any{"OK"}, Answer{}, errAny, []string{voteFenced}},
		{"nil reply", fenced, []any{nil}, Answer{}, errAny, []string{voteFenced}},
		{"empty reply", fenced, []any{[]any{}}, Answer{}, errAny, []string{voteFenced}},
		{"token as text", fenced, []any{[]any{int64(1), int64(0), "42"}}, Answer{}, errAny, []string{voteFenced}},
		{"negative token", fenced, []any{found(1, 0, "", -1)}, Answer{}, errAny, []string{voteFenced}},
		{"token above the maximum", fenced, []any{found(1, 0, "", 1<<53+1)}, Answer{}, errAny, []string{voteFenced}},
		{"two tokens", fenced, []any{integers(1, 0, 42, 43)}, Answer{}, errAny, []string{voteFenced}},
		{"absent", fenced, []any{found(-1, 0, "", 42)}, Answer{}, errAny, []string{voteFenced}},
		{"a key of another type", fenced, []any{wrong}, Answer{}, wrong, []string{voteFenced}},
		{"greater than", fence, []any{found(1, 0, "", 0)}, Answer{State: Yes}, nil, []string{shaVote + "2 k k:redlatch:{k}:fence v 1500 0 7 0 "}},
		{"greater than, with a token", fence, []any{found(1, 0, "", 42)}, Answer{}, errAny, []string{shaVote + "2 k k:redlatch:{k}:fence v 1500 0 7 0 "}},
		{"forbidden", fenced, []any{noPerm}, Answer{}, noPerm, []string{voteFenced}},

		{"guarded", guarded, []any{found(1, 0, "", 0)}, Answer{State: Yes, Guarded: true}, nil, []string{voteGuarded}},
		{"guarded, refused", guarded, []any{found(0, 250, "w", 0)}, Answer{State: Other, Owner: "w", TTL: 250 * time.Millisecond}, nil, []string{voteGuarded}},
		{"guarded, with a token", guarded, []any{found(1, 0, "", 42)}, Answer{}, errAny, []string{voteGuarded}},
		{"guarded, negative token", guarded, []any{found(1, 0, "", -1)}, Answer{}, errAny, []string{voteGuarded}},
		{"guarded for ever", wide, []any{found(1, 0, "", 0)}, Answer{State: Yes, Guarded: true}, nil, []string{shaVote + "2 k {redlatch}:guard v 1500 0 0 9223372036854 "}},
		{"quarantined", guarded, []any{quarantine}, Answer{}, ErrQuarantined, []string{voteGuarded}},
		{"no cluster", guarded, []any{crossSlot}, Answer{}, crossSlot, []string{voteGuarded}},
		{"no information", guarded, []any{noInfo}, Answer{}, noInfo, []string{voteGuarded}},

		{"all", all, []any{found(1, 0, "", 42)}, Answer{State: Yes, Fence: 42, Guarded: true}, nil, []string{voteAll}},
		{"all, waiting client acquires", wait, []any{append(waiting(1, 0, -1, "", "in w"), int64(42))}, Answer{State: Yes, Place: Joined, Next: "in w", Fence: 42, Guarded: true}, nil, []string{waitAll}},
		{"all, waiting client must wait", wait, []any{append(waiting(0, 250, 2, "w", ""), int64(0))}, Answer{State: Other, TTL: 250 * time.Millisecond, Place: 2, Owner: "w"}, nil, []string{waitAll}},
		{"all, claimed, reply lost", wait, []any{errClosed, append(waiting(1, 0, -1, "", ""), int64(42))}, Answer{State: Yes, Place: Joined, Fence: 42, Guarded: true, Resent: true}, nil, []string{waitAll, waitAll}},
		{"all, waiting client, no token in the reply", wait, []any{waiting(1, 0, -1, "", "")}, Answer{}, errAny, []string{waitAll}},
		{"the queue is refused", wait, []any{noPerm, append(waiting(1, 0, 0, "", ""), int64(42))}, Answer{State: Yes, Fence: 42, Guarded: true}, nil, []string{waitAll, waitVote}},
		{"the queue is refused, and the rest", wait, []any{noPerm, noInfo}, Answer{}, noInfo, []string{waitAll, waitVote}},
		{"the queue is refused, and a yes without a token", wait, []any{crossSlot, waiting(1, 0, 0, "", "")}, Answer{}, errAny, []string{waitAll, waitVote}},
		{"quarantined while it waits", waitGuarded, []any{quarantine}, Answer{}, ErrQuarantined, []string{waitGuard}},
		{"guarded, no queue possible", braced, []any{append(waiting(1, 0, 0, "", ""), int64(0))}, Answer{State: Yes, Guarded: true}, nil, []string{shaWaits + "2 } {redlatch}:guard v 1500  0 90000  0 0 9 "}},

		{"extend", extend, []any{int64(1)}, Answer{State: Yes, Fence: 7}, nil, []string{shaRaise + "7"}},
		{"extend, key of another client", extend, []any{int64(0)}, Answer{State: Other}, nil, []string{shaRaise + "7"}},
		{"extend, no key", extend, []any{noScript, int64(-1)}, Answer{State: Absent}, nil, []string{shaRaise + "7", "EVAL" + strings.TrimPrefix(shaRaise, "EVALSHA") + "7"}},
		{"extend, no counter", extend, []any{noPerm, int64(1)}, Answer{State: Yes}, nil, []string{shaRaise + "7", "EVALSHA extend 1 k v 1500"}},
		{"extend, odd", extend, []any{integers(1, 0)}, Answer{}, errAny, []string{shaRaise + "7"}},
		{"extend without", extendPlain, []any{int64(1)}, Answer{State: Yes}, nil, []string{"EVALSHA extend 1 k v 1500"}},
		{"check", others, []any{integers(1, 9)}, Answer{State: Yes, TTL: 9 * time.Millisecond}, nil, []string{"EVALSHA check 1 k v"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			server := &scripted{t: t, replies: test.replies, idle: 1}
			test.req.Timeout = time.Second
			got, err := NewRedis(server).Ask(context.Background(), test.req)
			if got != test.want || (err != nil) != (test.err != nil) || test.err != errAny && !errors.Is(err, test.err) || errors.Is(err, ErrNotSent) {
				t.Errorf("got %+v, %v, want %+v, %v", got, err, test.want, test.err)
			}
			if !slices.Equal(server.got, test.sent) {
				t.Errorf("sent %q, want %q", server.got, test.sent)
			}
			if len(server.replies) > 0 {
				t.Errorf("%d replies are left", len(server.replies))
			}
		})
	}
}

// If a request lacks permissions for a fencing token or the restart guard, the error lists the
// commands and keys that the server must allow.
func TestWhyRefused(t *testing.T) {
	guarded := Request{Op: Acquire, Name: "k", Value: "v", Expiry: time.Second, Timeout: time.Second, Guard: time.Second}
	fenced, both := guarded, guarded
	fenced.Guard, fenced.Fenced, both.Fenced = 0, true, true
	for _, test := range []struct {
		req     Request
		refusal *ServerError
		want    string
	}{
		{guarded, noInfo, `INFO and TIME and the key "{redlatch}:guard"`},
		{guarded, crossSlot, "on a Redis Cluster, the restart guard requires the hash tag {redlatch}"},
		{fenced, noPerm, `command TIME and the key "k:redlatch:{k}:fence"`},
		{fenced, crossSlot, `the key "k:redlatch:{k}:fence"`},
		{both, noPerm, `the keys "{redlatch}:guard" and "k:redlatch:{k}:fence"`},
		{both, crossSlot, "the hash tag {redlatch}"},
		{guarded, wrong, "WRONGTYPE"},
	} {
		_, err := NewRedis(&scripted{t: t, replies: []any{test.refusal}}).Ask(context.Background(), test.req)
		if err == nil || !strings.Contains(err.Error(), test.want) || !strings.Contains(err.Error(), test.refusal.Message) {
			t.Errorf("%q: got %v, want an error that contains %q", test.refusal.Message, err, test.want)
		}
	}
}

// QueueScript returns no script for a request with a fencing token or the restart guard.
func TestQueueScriptIsPlain(t *testing.T) {
	for want, req := range map[bool]Request{
		true: {Op: Acquire, Name: "k", Value: "v", Expiry: time.Second, Wait: true}, false: {Op: Acquire, Name: "k", Value: "v", Expiry: time.Second, Wait: true, Fenced: true},
	} {
		if _, _, ok := req.QueueScript(); ok != want {
			t.Errorf("%+v: got %v, want %v", req, ok, want)
		}
	}
}

func TestCheckFences(t *testing.T) {
	for _, test := range []struct {
		req Request
		bad bool
	}{
		{Request{Op: Acquire, Fenced: true, Fence: maxFence, Guard: time.Millisecond}, false},
		{Request{Op: Acquire, Fence: maxFence + 1}, true},
		{Request{Op: Extend, Fence: maxFence}, false},
		{Request{Op: Extend, Fence: maxFence + 1}, true},
		{Request{Op: Acquire, Guard: -1}, true},
		{Request{Op: Acquire, Guard: time.Millisecond - 1}, true},
		{Request{Op: Extend, Fenced: true, Guard: -1}, false}, // an Extend ignores Fenced and Guard
		{Request{Op: Release, Fenced: true, Fence: 1 << 60, Guard: -1}, false},
	} {
		test.req.Name, test.req.Value, test.req.Expiry = "k", "v", time.Second
		err := test.req.Validate()
		if (err != nil) != test.bad || err != nil && !errors.Is(err, ErrNotSent) {
			t.Errorf("%+v: got %v", test.req, err)
		}
	}
	for name, none := range map[string]bool{"": true, "}": true, "a}b": true, "{}": true, "{a}}": false, "a{": false} {
		for _, req := range []Request{{Op: Acquire, Fenced: true}, {Op: Acquire, Fence: 1}, {Op: Extend, Fence: 1}, {Op: Acquire, Guard: time.Second}} {
			req.Name, req.Value, req.Expiry = name, "v", time.Second
			if err := req.Validate(); (err != nil) != (none && req.Guard == 0) {
				t.Errorf("%q: %+v: got %v", name, req, err)
			}
		}
	}
}

func TestQuarantined(t *testing.T) {
	for left, want := range map[time.Duration]string{1: " 1ms", time.Second: " 1s", time.Second + 1: " 1.001s", 3582925 * time.Millisecond: " 59m43s"} {
		err := Quarantined(left)
		if !errors.Is(err, ErrQuarantined) || !refusedWith(err, "QUARANTINE ") || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("%v: got %v, want %s", left, err, want)
		}
	}
}

// Fencing tokens and the restart guard must add no allocations to a request that uses neither.
func TestNoAllocationsWithoutFenceOrGuard(t *testing.T) {
	node := NewRedis(&yes{})
	req := Request{Op: Acquire, Name: "k", Value: "v", Expiry: time.Second}
	// Three allocations are for the value, the expiry and the arguments.
	if got := testing.AllocsPerRun(100, func() { node.Ask(context.Background(), req) }); got > 3 {
		t.Errorf("a plain acquire allocates %v times", got)
	}
}

// yes is a server that replies OK to each command.
type yes struct{}

func (*yes) Idle() int { return 0 }

func (*yes) Do(context.Context, time.Duration, ...any) (any, bool, error) { return "OK", false, nil }
