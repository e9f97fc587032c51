package protocol

import (
	"context"
	"crypto/sha1"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// scripted is a server that returns the given replies in order and records the commands.
type scripted struct {
	t       *testing.T
	replies []any // a reply, or an error
	got     []string
	idle    int
}

func (s *scripted) Idle() int { return s.idle }

// resentByClient is the reply to a command that the client library has sent more than once.
type resentByClient struct{ reply any }

func (s *scripted) Do(_ context.Context, timeout time.Duration, args ...any) (any, bool, error) {
	if timeout <= 0 || timeout > time.Second {
		s.t.Errorf("%v: the timeout is %v, want more than 0 and at most 1s", args, timeout)
	}
	command := fmt.Sprint(args[0])
	if command == "EVALSHA" || command == "EVAL" {
		for name, script := range Scripts() {
			if args[1] == script.Hash || args[1] == script.Text {
				command += " " + name
			}
		}
		args = args[1:]
	}
	for _, arg := range args[1:] {
		command += fmt.Sprint(" ", arg)
	}
	s.got = append(s.got, command)
	if len(s.replies) == 0 {
		s.t.Fatalf("unexpected command: %s", command)
	}
	reply := s.replies[0]
	s.replies = s.replies[1:]
	again, resent := reply.(resentByClient)
	if resent {
		reply = again.reply
	}
	if err, ok := reply.(error); ok {
		return nil, resent, err
	}
	return reply, resent, nil
}

func integers(n ...int64) []any {
	var reply []any
	for _, n := range n {
		reply = append(reply, n)
	}
	return reply
}

// found returns a reply of acquire.lua. It appends the fencing token, if any, as vote.lua does.
func found(state, ttl int64, owner string, fence ...int64) []any {
	return append([]any{state, ttl, owner}, integers(fence...)...)
}

var (
	noScript   = &ServerError{Message: "NOSCRIPT No matching script."}
	unknown    = &ServerError{Message: "ERR unknown command 'PUBLISH', with args beginning with: 'in' ''"}
	errClosed  = fmt.Errorf("%w: EOF", ErrClosed)
	errReplica = fmt.Errorf("%w%w", ErrClosed, &ServerError{Message: "READONLY You can't write against a read only replica."})
	wrong      = &ServerError{Message: "WRONGTYPE Operation against a key holding the wrong kind of value"}
)

// TestRedis checks which commands Ask sends for each request, and how it converts each reply.
func TestRedis(t *testing.T) {
	acquire := Request{Op: Acquire, Name: "k", Value: "v", Expiry: 1500*time.Millisecond + 999*time.Microsecond}
	explain := acquire
	explain.Explain = true
	reused, reusedExplain := acquire, explain
	reused.Reused, reusedExplain.Reused = true, true
	extend, release, check := acquire, acquire, acquire
	extend.Op, release.Op, check.Op = Extend, Release, Check

	const (
		set       = "SET k v NX PX 1500"
		shaAcq    = "EVALSHA acquire 1 k v 1500"
		shaExt    = "EVALSHA extend 1 k v 1500"
		shaRel    = "EVALSHA release 1 k v"
		shaCheck  = "EVALSHA check 1 k v"
		evalCheck = "EVAL check 1 k v"
		evalAcq   = "EVAL acquire 1 k v 1500"
	)
	other := Answer{State: Other}
	tests := []struct {
		name    string
		req     Request
		replies []any
		want    Answer
		err     error
		sent    []string
	}{
		{"acquire", acquire, []any{"OK"}, Answer{State: Yes}, nil, []string{set}},
		{"acquire refused", acquire, []any{nil}, other, nil, []string{set}},
		{"acquire error", acquire, []any{wrong}, Answer{}, wrong, []string{set}},
		{"acquire, connection closed, free", acquire, []any{errClosed, "OK"}, Answer{State: Yes, Resent: true}, nil, []string{set, set}},
		{"acquire, reply lost, mine", acquire, []any{errClosed, nil, integers(1, 1499)}, Answer{State: Yes, Owner: "v", Resent: true}, nil, []string{set, set, shaCheck}},
		{"acquire, reply lost, another's with the same value", acquire, []any{errClosed, nil, integers(1, 900)}, Answer{State: Other, Owner: "v", TTL: 900 * time.Millisecond, Resent: true}, nil, []string{set, set, shaCheck}},
		{"acquire, reply lost, for ever with the same value", acquire, []any{errClosed, nil, integers(1, -1)}, Answer{State: Other, Owner: "v", TTL: NoExpiry, Resent: true}, nil, []string{set, set, shaCheck}},
		{"acquire, reply lost, time to live not known", acquire, []any{errClosed, nil, integers(1, -2)}, Answer{State: Other, Owner: "v", Resent: true}, nil, []string{set, set, shaCheck}},
		{"acquire of a reused value, reply lost, mine or another's", reused, []any{errClosed, nil, integers(1, 1499)}, Answer{Resent: true}, errUnknown, []string{set, set, shaCheck}},
		{"acquire of a reused value, reply lost, another's", reused, []any{errClosed, nil, integers(1, 900)}, Answer{State: Other, Owner: "v", TTL: 900 * time.Millisecond, Resent: true}, nil, []string{set, set, shaCheck}},
		{"acquire, reply lost, another's", acquire, []any{errClosed, nil, integers(0, 7)}, Answer{State: Other, TTL: 7 * time.Millisecond, Resent: true}, nil, []string{set, set, shaCheck}},
		{"acquire, reply lost, another's, gone since", acquire, []any{errClosed, nil, integers(-1, 0)}, Answer{State: Other, Resent: true}, nil, []string{set, set, shaCheck}},
		{"acquire, reply lost, check refused", acquire, []any{errClosed, nil, wrong}, Answer{Resent: true}, wrong, []string{set, set, shaCheck}},
		{"acquire, sent again by the client, free", acquire, []any{resentByClient{"OK"}}, Answer{State: Yes, Resent: true}, nil, []string{set}},
		{"acquire, sent again by the client, mine", acquire, []any{resentByClient{nil}, integers(1, 1500)}, Answer{State: Yes, Owner: "v", Resent: true}, nil, []string{set, shaCheck}},
		{"acquire, sent again by the client, another's", acquire, []any{resentByClient{nil}, integers(0, 7)}, Answer{State: Other, TTL: 7 * time.Millisecond, Resent: true}, nil, []string{set, shaCheck}},
		{"acquire, replica", acquire, []any{errReplica, "OK"}, Answer{State: Yes}, nil, []string{set, set}},
		{"acquire, replica, then taken", acquire, []any{errReplica, nil}, other, nil, []string{set, set}},
		{"acquire, always a replica", acquire, []any{errReplica, errReplica, errReplica}, Answer{}, errReplica, []string{set, set, set}},
		{"acquire, always closed", acquire, []any{errClosed, errClosed, errClosed}, Answer{Resent: true}, ErrClosed, []string{set, set, set}},
		{"acquire, reply lost, unreachable then", acquire, []any{errClosed, NotSent(errAny)}, Answer{Resent: true}, errUnknown, []string{set, set}},
		{"acquire, reply lost, unreachable in time", acquire, []any{errClosed, NotSent(NoAnswer(1))}, Answer{Resent: true}, errUnknown, []string{set, set}},
		{"acquire, reply lost, check unreachable", acquire, []any{errClosed, nil, NotSent(errAny)}, Answer{Resent: true}, errUnknown, []string{set, set, shaCheck}},
		{"acquire, sent again by the client, check unreachable", acquire, []any{resentByClient{nil}, NotSent(errAny)}, Answer{Resent: true}, errUnknown, []string{set, shaCheck}},
		{"acquire, unreachable", acquire, []any{NotSent(errAny)}, Answer{}, ErrNotSent, []string{set}},
		{"acquire, unreachable in time", acquire, []any{NotSent(NoAnswer(1))}, Answer{}, ErrNotSent, []string{set}},
		{"acquire, odd reply", acquire, []any{int64(1)}, Answer{}, errAny, []string{set}},

		{"explain", explain, []any{found(1, 0, "")}, Answer{State: Yes}, nil, []string{shaAcq}},
		{"explain refused", explain, []any{found(0, 250, "w")}, Answer{State: Other, Owner: "w", TTL: 250 * time.Millisecond}, nil, []string{shaAcq}},
		{"explain refused for ever", explain, []any{found(0, -1, "w")}, Answer{State: Other, Owner: "w", TTL: NoExpiry}, nil, []string{shaAcq}},
		{"explain, another with the same value", explain, []any{found(0, 250, "v")}, Answer{State: Other, Owner: "v", TTL: 250 * time.Millisecond}, nil, []string{shaAcq}},
		{"explain, reply lost, mine", explain, []any{errClosed, found(0, 1499, "v")}, Answer{State: Yes, Owner: "v", Resent: true}, nil, []string{shaAcq, shaAcq}},
		{"explain, reply lost, another with the same value", explain, []any{errClosed, found(0, 900, "v")}, Answer{State: Other, Owner: "v", TTL: 900 * time.Millisecond, Resent: true}, nil, []string{shaAcq, shaAcq}},
		{"explain of a reused value, reply lost, mine or another's", reusedExplain, []any{errClosed, found(0, 1499, "v")}, Answer{Resent: true}, errUnknown, []string{shaAcq, shaAcq}},
		{"explain refused, time to live not known", explain, []any{found(0, -2, "w")}, Answer{State: Other, Owner: "w"}, nil, []string{shaAcq}},
		{"explain, sent again by the client, mine", explain, []any{resentByClient{found(0, 1500, "v")}}, Answer{State: Yes, Owner: "v", Resent: true}, nil, []string{shaAcq}},
		{"explain, reply lost, no script then, unreachable then", explain, []any{errClosed, noScript, NotSent(errAny)}, Answer{Resent: true}, errUnknown, []string{shaAcq, shaAcq, evalAcq}},
		{"explain, no script, unreachable then", explain, []any{noScript, NotSent(errAny)}, Answer{}, ErrNotSent, []string{shaAcq, evalAcq}},
		{"explain, wrong type", explain, []any{wrong}, Answer{}, wrong, []string{shaAcq}},
		{"explain, odd state", explain, []any{found(3, 0, "")}, Answer{}, errAny, []string{shaAcq}},
		{"explain, absent", explain, []any{found(-1, 0, "")}, Answer{}, errAny, []string{shaAcq}},
		{"explain, odd pair", explain, []any{integers(1, 0)}, Answer{}, errAny, []string{shaAcq}},
		{"explain, odd owner", explain, []any{integers(0, 250, 1)}, Answer{}, errAny, []string{shaAcq}},

		{"extend", extend, []any{int64(1)}, Answer{State: Yes}, nil, []string{shaExt}},
		{"extend, another's", extend, []any{int64(0)}, other, nil, []string{shaExt}},
		{"extend, absent", extend, []any{int64(-1)}, Answer{State: Absent}, nil, []string{shaExt}},
		{"extend, odd reply", extend, []any{int64(2)}, Answer{}, errAny, []string{shaExt}},
		{"extend, wrong type", extend, []any{wrong}, Answer{}, wrong, []string{shaExt}},

		{"release", release, []any{int64(1)}, Answer{State: Yes}, nil, []string{shaRel}},
		{"release, no script", release, []any{noScript, int64(1)}, Answer{State: Yes}, nil, []string{shaRel, "EVAL release 1 k v"}},
		{"release, connection closed", release, []any{errClosed, int64(1)}, Answer{State: Yes, Resent: true}, nil, []string{shaRel, shaRel}},
		{"release, reply lost", release, []any{errClosed, int64(-1)}, Answer{State: Absent, Resent: true}, nil, []string{shaRel, shaRel}},
		{"release, sent again by the client", release, []any{resentByClient{int64(-1)}}, Answer{State: Absent, Resent: true}, nil, []string{shaRel}},

		{"check", check, []any{integers(1, 1500)}, Answer{State: Yes, TTL: 1500 * time.Millisecond}, nil, []string{shaCheck}},
		{"check, time to live not known", check, []any{integers(1, -2)}, Answer{State: Yes}, nil, []string{shaCheck}},
		{"check, time to live above the maximum", check, []any{integers(1, math.MaxInt64)}, Answer{State: Yes, TTL: math.MaxInt64 / time.Millisecond * time.Millisecond}, nil, []string{shaCheck}},
		{"check, no script", check, []any{noScript, integers(-1, 0)}, Answer{State: Absent}, nil, []string{shaCheck, evalCheck}},
		{"check, odd reply", check, []any{"OK"}, Answer{}, errAny, []string{shaCheck}},

		{"no answer", check, []any{NoAnswer(time.Millisecond)}, Answer{}, ErrNoAnswer, []string{shaCheck}},
		{"no value", Request{Op: Acquire, Name: "k", Expiry: time.Second}, nil, Answer{}, ErrNotSent, nil},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			server := &scripted{t: t, replies: test.replies, idle: 1}
			test.req.Timeout = time.Second
			got, err := NewRedis(server).Ask(context.Background(), test.req)
			if got != test.want {
				t.Errorf("got %+v, want %+v", got, test.want)
			}
			switch test.err {
			case errAny:
				if err == nil {
					t.Error("got no error")
				}
			case errUnknown:
				if err == nil || errors.Is(err, ErrNotSent) {
					t.Errorf("got the error %v, want one that does not match ErrNotSent", err)
				}
			default:
				if !errors.Is(err, test.err) {
					t.Errorf("got the error %v, want %v", err, test.err)
				}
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

var (
	errAny     = errors.New("any error")
	errUnknown = errors.New("an error after which the outcome is not known")
)

// late is a server that uses up the timeout before it replies.
type late struct{ scripted }

func (l *late) Do(ctx context.Context, timeout time.Duration, args ...any) (any, bool, error) {
	time.Sleep(timeout)
	return l.scripted.Do(ctx, timeout, args...)
}

// If the timeout passes before any command has had an effect, the error matches ErrNotSent.
func TestTimeoutBeforeTheNextCommand(t *testing.T) {
	for _, test := range []struct {
		reply   error
		notSent bool
	}{
		{noScript, true},
		{errReplica, true},
		{errClosed, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			server := &late{scripted{t: t, replies: []any{test.reply}, idle: 1}}
			_, err := NewRedis(server).Ask(t.Context(), Request{Op: Check, Name: "k", Value: "v", Timeout: time.Second})
			if !errors.Is(err, ErrNoAnswer) || errors.Is(err, ErrNotSent) != test.notSent {
				t.Errorf("after %v: got %v, which matches ErrNotSent: %v; want %v", test.reply, err, !test.notSent, test.notSent)
			}
		})
	}
}

// If an earlier command was sent but the last one was not, the error must report why the last one
// was not sent. It must not match ErrNotSent, because the earlier command might have taken effect.
func TestLastCommandNotSent(t *testing.T) {
	for _, want := range []error{context.Canceled, ErrNoAnswer} {
		server := &scripted{t: t, replies: []any{errClosed, nil, NotSent(want)}, idle: 1}
		_, err := NewRedis(server).Ask(context.Background(), Request{Op: Acquire, Name: "k", Value: "v", Expiry: time.Second, Timeout: time.Second})
		if !errors.Is(err, want) || errors.Is(err, ErrNotSent) {
			t.Errorf("got %v, want an error that matches %v, but not ErrNotSent", err, want)
		}
	}
}

// Ask stops retrying if the server keeps closing connections.
func TestResendsAsOftenAsConnectionsMayBeStale(t *testing.T) {
	for idle := range 5 {
		server := &scripted{t: t, replies: slices.Repeat([]any{errClosed}, 100), idle: idle}
		_, err := NewRedis(server).Ask(context.Background(), Request{Op: Check, Name: "k", Value: "v", Timeout: time.Second})
		if !errors.Is(err, ErrClosed) {
			t.Errorf("got %v, want ErrClosed", err)
		}
		if got, want := len(server.got), 1+idle+1; got != want {
			t.Errorf("%d idle connections: sent %d times, want %d", idle, got, want)
		}
	}
}

func TestNotResentAfterTheContext(t *testing.T) {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	server := &scripted{t: t, replies: []any{errClosed}, idle: 3}
	if _, err := NewRedis(server).Ask(ctx, Request{Op: Check, Name: "k", Value: "v", Timeout: time.Second}); !errors.Is(err, ErrClosed) {
		t.Errorf("got %v, want ErrClosed", err)
	}
}

// All commands of one request share its timeout.
func TestTimeoutIsShared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := &slow{each: 300 * time.Millisecond}
		start := time.Now()
		_, err := NewRedis(server).Ask(context.Background(), Request{Op: Release, Name: "k", Value: "v", Timeout: time.Second})
		if !errors.Is(err, ErrNoAnswer) || time.Since(start) != time.Second {
			t.Errorf("got %v after %v, want ErrNoAnswer after 1s", err, time.Since(start))
		}
	})
}

// slow is a server that closes each connection after a delay.
type slow struct{ each time.Duration }

func (s *slow) Idle() int { return 100 }

func (s *slow) Do(_ context.Context, timeout time.Duration, _ ...any) (any, bool, error) {
	if timeout < s.each {
		time.Sleep(timeout)
		return nil, false, NoAnswer(timeout)
	}
	time.Sleep(s.each)
	return nil, false, errClosed
}

// The constants in script.go are the hashes of the scripts.
func TestHashes(t *testing.T) {
	for name, s := range Scripts() {
		sum := sha1.Sum([]byte(s.Text))
		if want := hex.EncodeToString(sum[:]); s.Hash != want {
			t.Errorf("%s.lua: the hash is %s, want %s", name, s.Hash, want)
		}
		if !strings.Contains(s.Text, "-- KEYS[1]") || !strings.Contains(s.Text, "-- Reply:") {
			t.Errorf("%s.lua has no header that describes its keys and replies", name)
		}
	}
}

func TestStrings(t *testing.T) {
	if got, want := fmt.Sprint(Acquire, Extend, Release, Check, Op(9)), "acquire extend release check Op(9)"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if got, want := fmt.Sprint(Yes, Other, Absent, State(9)), "yes other absent State(9)"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAnswerSentTwice(t *testing.T) {
	req := Request{Op: Acquire, Name: "k", Value: "v", Expiry: time.Second}
	for _, c := range []struct {
		ttl, elapsed time.Duration
		want         State
	}{
		{time.Second, 0, Yes},
		{999 * time.Millisecond, 0, Yes}, // rounded
		{998 * time.Millisecond, 0, Other},
		{900 * time.Millisecond, 100 * time.Millisecond, Yes},
		{899 * time.Millisecond, 100 * time.Millisecond, Yes}, // the server's clock may run faster
		{900 * time.Millisecond, 49 * time.Millisecond, Other},
		{NoExpiry, time.Minute, Other}, // redlatch never sets a key without an expiry
	} {
		if a, err := req.AnswerSentTwice(c.ttl, c.elapsed); a.State != c.want || err != nil {
			t.Errorf("ttl %v after %v: got %v, %v, want %v", c.ttl, c.elapsed, a.State, err, c.want)
		}
		reused := req
		reused.Reused = true
		if a, err := reused.AnswerSentTwice(c.ttl, c.elapsed); (err != nil) != (c.want == Yes) || err == nil && a.State != Other {
			t.Errorf("ttl %v after %v, with a reused value: got %v, %v", c.ttl, c.elapsed, a.State, err)
		}
	}
}
