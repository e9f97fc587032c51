package protocol

import (
	"context"
	"errors"
	"math"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// waiting returns a reply of wait.lua.
func waiting(state, ttl, place int64, owner, next string) []any {
	return []any{state, ttl, place, owner, next, int64(1)}
}

func TestWaitAnswer(t *testing.T) {
	for _, test := range []struct {
		reply any
		want  Answer
		ok    bool
	}{
		{waiting(1, 0, 0, "", ""), Answer{State: Yes}, true},
		{waiting(1, 0, 0, "", "in v"), Answer{State: Yes, Next: "in v"}, true},
		{waiting(0, 250, -1, "w", ""), Answer{State: Other, TTL: 250 * time.Millisecond, Place: Joined, Owner: "w"}, true},
		{waiting(0, -1, 3, "w", ""), Answer{State: Other, TTL: NoExpiry, Place: 3, Owner: "w"}, true},
		{waiting(0, -2, 0, "", ""), Answer{State: Other}, true},
		{waiting(0, 0, math.MaxInt64, "", ""), Answer{State: Other, TTL: time.Millisecond, Place: math.MaxInt}, true},
		{waiting(-1, 0, 0, "", ""), Answer{}, false},
		{waiting(2, 0, 0, "", ""), Answer{}, false},
		{waiting(0, 250, -2, "w", ""), Answer{State: Other, TTL: 250 * time.Millisecond, Owner: "w", Unwritable: true}, true},
		{waiting(0, 0, -3, "", ""), Answer{}, false},
		{[]any{int64(1), int64(0), int64(0), ""}, Answer{}, false},
		{[]any{int64(1), int64(0), int64(0), "", "", ""}, Answer{}, false},
		{[]any{int64(1), int64(0), int64(0), nil, ""}, Answer{}, false},
		{[]any{int64(1), int64(0), int64(0), "", nil}, Answer{}, false},
		{[]any{"1", int64(0), int64(0), "", ""}, Answer{}, false},
		{[]any{int64(1), nil, int64(0), "", ""}, Answer{}, false},
		{[]any{int64(1), int64(0), "0", "", ""}, Answer{}, false},
		{integers(1, 0, 0, 0, 0), Answer{}, false},
		{integers(0, 250), Answer{}, false},
		{int64(1), Answer{}, false},
		{"OK", Answer{}, false},
		{nil, Answer{}, false},
	} {
		req := Request{Op: Acquire}
		if got, err := req.waitAnswer(test.reply); got != test.want || (err == nil) != test.ok {
			t.Errorf("%v: got %+v, %v, want %+v, an error: %v", test.reply, got, err, test.want, !test.ok)
		}
	}
}

var (
	noPerm    = &ServerError{Message: "NOPERM No permissions to access a key"}
	crossSlot = &ServerError{Message: "CROSSSLOT Keys in request don't hash to the same slot"}
	full      = &ServerError{Message: "ERR max number of clients reached"}
)

const (
	shaWait    = "EVALSHA wait 2 k k:redlatch:{k}:queue v 1500 in 2000000 90000 queue "
	shaWaitOne = "EVALSHA claim 1 k v 1500 in 2000000 90000 "
	shaHand    = "EVALSHA handover 2 k k:redlatch:{k}:queue v "
	shaRelease = "EVALSHA release 1 k v"
)

// A request that uses the wait queue sends one command.
func TestQueueCommands(t *testing.T) {
	wait := Request{Op: Acquire, Name: "k", Value: "v", Expiry: 1500 * time.Millisecond, Wait: true, Waited: 2 * time.Second, Inbox: "in"}
	listens, again, all, braced := wait, wait, wait, wait
	listens.Listens, again.Again, braced.Name = true, true, "}"
	all.Listens, all.Again, all.ReportNext = true, true, true
	release := Request{Op: Release, Name: "k", Value: "v", Inbox: "in"}
	hand, leave, both := release, release, release
	hand.HandOver, hand.Next, leave.Again, both.HandOver, both.Again = true, "in w", true, true, true
	noQueue := Answer{State: Other, TTL: 250 * time.Millisecond, Owner: "w"}

	for _, test := range []struct {
		name    string
		req     Request
		replies []any
		want    Answer
		sent    []string
	}{
		{"wait", wait, []any{waiting(1, 0, 0, "", "")}, Answer{State: Yes}, []string{shaWait}},
		{"wait, refused", listens, []any{waiting(0, 250, -1, "w", "")}, Answer{State: Other, TTL: 250 * time.Millisecond, Place: Joined, Owner: "w"}, []string{shaWait + "listens "}},
		{"wait again", again, []any{waiting(0, 250, 2, "w", "")}, Answer{State: Other, TTL: 250 * time.Millisecond, Place: 2, Owner: "w"}, []string{shaWait + "again "}},
		{"wait, all at once", all, []any{waiting(1, 0, 0, "", "in w")}, Answer{State: Yes, Next: "in w"}, []string{shaWait + "listens again next"}},
		{"wait, no script", wait, []any{noScript, waiting(1, 0, 0, "", "")}, Answer{State: Yes}, []string{shaWait, "EVAL" + strings.TrimPrefix(shaWait, "EVALSHA")}},
		{"wait, reply lost", again, []any{errClosed, waiting(1, 0, 0, "", "")}, Answer{State: Yes, Resent: true}, []string{shaWait + "again ", shaWait + "again "}},
		{"wait, no queue possible", braced, []any{waiting(0, 250, 0, "w", "")}, noQueue, []string{strings.ReplaceAll(shaWaitOne, "k", "}")}},

		{"hand over", hand, []any{int64(1)}, Answer{State: Yes}, []string{shaHand + "hand in in w"}},
		{"leave", leave, []any{int64(0)}, Answer{State: Other}, []string{shaHand + "leave in "}},
		{"hand over and leave", both, []any{int64(-1)}, Answer{State: Absent}, []string{shaHand + "hand leave in "}},
		{"hand over, reply lost", hand, []any{errClosed, int64(0)}, Answer{State: Other, Resent: true}, []string{shaHand + "hand in in w", shaHand + "hand in in w"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			server := &scripted{t: t, replies: test.replies, idle: 1}
			test.req.Timeout = time.Second
			got, err := NewRedis(server).Ask(context.Background(), test.req)
			if got != test.want || err != nil {
				t.Errorf("got %+v, %v, want %+v", got, err, test.want)
			}
			if !slices.Equal(server.got, test.sent) {
				t.Errorf("sent %q, want %q", server.got, test.sent)
			}
		})
	}

	for name, replies := range map[string][]any{
		"wrong type": {wrong, wrong}, "odd": {"OK"}, "pair": {integers(0, 250)}, "absent": {waiting(-1, 0, 0, "", "")}, "full": {full, full},
	} {
		server := &scripted{t: t, replies: replies}
		wait.Timeout = time.Second
		if a, err := NewRedis(server).Ask(context.Background(), wait); err == nil || a != (Answer{}) {
			t.Errorf("%s: got %+v, %v", name, a, err)
		}
	}
}

// If a server denies access to the helper keys for any reason, each operation works with the lock's
// key alone. After a permanent refusal, requests avoid the wait queue for a while.
func TestRefusedHelperKeys(t *testing.T) {
	request := func(op Op, change func(req *Request)) Request {
		req := Request{Op: op, Name: "k", Value: "v", Expiry: 1500 * time.Millisecond, Timeout: time.Second, Inbox: "in"}
		change(&req)
		return req
	}
	operations := []struct {
		name         string
		req          Request
		with         string // the command that uses the helper keys
		without      string
		reply        any // the reply to both commands
		want         Answer
		leavesQueued bool
	}{
		{"wait", request(Acquire, func(req *Request) { req.Wait, req.Waited = true, 2*time.Second }),
			shaWait, shaWaitOne, waiting(0, 250, 0, "w", ""), Answer{State: Other, TTL: 250 * time.Millisecond, Owner: "w"}, false},
		{"extend with a token", request(Extend, func(req *Request) { req.Fence = 7 }),
			shaRaise + "7", "EVALSHA extend 1 k v 1500", int64(1), Answer{State: Yes}, false},
		{"release", request(Release, func(req *Request) { req.HandOver = true }),
			shaHand + "hand in ", shaRelease, int64(1), Answer{State: Yes}, false},
		{"leave the queue", request(Release, func(req *Request) { req.Again = true }),
			shaHand + "leave in ", shaRelease, int64(-1), Answer{State: Absent}, true},
		{"retain", request(Release, func(req *Request) { req.RetainAs, req.RetainUntil = "r", time.Now().Add(time.Hour) }),
			"EVALSHA retain 2 k k:redlatch:{k}:queue v r 3600000", "EVALSHA retain 1 k v r 3600000", int64(1), Answer{State: Yes, Retained: true}, false},
	}
	refusals := map[string]bool{ // the value tells whether the refusal is permanent
		"TRYAGAIN Multiple keys request during rehashing of slot": false,
		"ASK 7629 127.0.0.1:7001":                                 false,
		"MOVED 7629 127.0.0.1:7001":                               false,
		"CLUSTERDOWN Hash slot not served":                        false,
		"OOM command not allowed when used memory > 'maxmemory'.": false,
		"WHATEVER a later version says":                           false,
		"ERR Attempted to access a non local key":                 false,
		"ERR Script attempted to access a non local key":          false,
		"CROSSSLOT Keys in request don't hash to the same slot":   true,
		"NOPERM No permissions to access a key":                   true,
		"ERR unknown command 'EVALSHA'":                           true,
		"ERR 'EVALSHA' command keys must in same slot":            true,
		"ERR Error running script (call to f_1): @user_script: 1: The user executing the script can't run this command": true,
	}
	for refusal, permanent := range refusals {
		for _, o := range operations {
			synctest.Test(t, func(t *testing.T) {
				if o.req.RetainAs != "" {
					o.req.RetainUntil = time.Now().Add(time.Hour)
				}
				server := &scripted{t: t, replies: []any{&ServerError{Message: refusal}, o.reply}}
				node := NewRedis(server)
				ask := func(want Answer, sent ...string) {
					t.Helper()
					server.got = nil
					if got, err := node.Ask(t.Context(), o.req); got != want || err != nil {
						t.Errorf("%s, %q: got %+v, %v, want %+v", o.name, refusal, got, err, want)
					}
					if !slices.Equal(server.got, sent) {
						t.Errorf("%s, %q: sent %q, want %q", o.name, refusal, server.got, sent)
					}
				}
				first := o.want
				first.Queued = o.leavesQueued && !permanent
				ask(first, o.with, o.without)
				if moving := strings.HasPrefix(refusal, "TRYAGAIN") || strings.HasPrefix(refusal, "ASK") || strings.Contains(refusal, "non local"); (permanent || moving) && o.req.Op != Extend {
					server.replies = []any{o.reply}
					ask(first, o.without)
					time.Sleep(movingTTL)
					if permanent {
						time.Sleep(refusalTTL - movingTTL)
					}
				}
				server.replies = []any{o.reply}
				if o.req.Op == Extend {
					o.want.Fence = o.req.Fence
				}
				o.req.RetainUntil = time.Now().Add(time.Hour)
				ask(o.want, o.with)
			})
		}
	}
}

// If the server refuses a request for a reason unrelated to keys, Ask does not retry without helper
// keys.
func TestRefusedForOtherReasons(t *testing.T) {
	wait := Request{Op: Acquire, Name: "k", Value: "v", Expiry: time.Second, Timeout: time.Second, Wait: true}
	for _, refusal := range []error{quarantine, NotSent(noPerm), errReplica, errClosed} {
		server := &scripted{t: t, replies: []any{refusal, refusal}}
		if _, err := NewRedis(server).Ask(t.Context(), wait); err == nil || slices.ContainsFunc(server.got, func(sent string) bool { return !strings.HasPrefix(sent, "EVALSHA wait 2") }) {
			t.Errorf("%v: got %v, and sent %q", refusal, err, server.got)
		}
	}
}

// If the server denies access even to the lock's own key, Ask must not mark the wait queue as
// inaccessible.
func TestAllKeysRefused(t *testing.T) {
	wait := Request{Op: Acquire, Name: "k", Value: "v", Expiry: time.Second, Timeout: time.Second, Wait: true}
	server := &scripted{t: t, replies: []any{noPerm, wrong}}
	node := NewRedis(server)
	if _, err := node.Ask(t.Context(), wait); !errors.Is(err, wrong) {
		t.Errorf("got %v, want the error for the lock's own key", err)
	}
	if node.refusals.Recent("k") {
		t.Error("the refusal was recorded, want requests to use the wait queue")
	}
}
