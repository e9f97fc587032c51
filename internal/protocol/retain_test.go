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

// distant is a scripted server that takes 10 ms to reply.
type distant struct{ *scripted }

func (s distant) Do(ctx context.Context, timeout time.Duration, args ...any) (any, bool, error) {
	time.Sleep(10 * time.Millisecond)
	return s.scripted.Do(ctx, timeout, args...)
}

// Each attempt of a Release with RetainAs sends the time that is left until RetainUntil. If less
// than a millisecond is left, the release deletes the key instead.
func TestRetain(t *testing.T) {
	retain := Request{Op: Release, Name: "k", Value: "v", RetainAs: "r", HandOver: true, Next: "in w", Inbox: "in"}
	again, braced := retain, retain
	again.Again, again.HandOver, braced.Name, braced.HandOver = true, false, "}", false

	const (
		sha     = "EVALSHA retain 2 k k:redlatch:{k}:queue v r "
		shaOne  = "EVALSHA retain 1 k v r "
		hand    = shaHand + "hand in in w"
		release = "EVALSHA release 1 } v"
		ms      = time.Millisecond
	)
	retained, resent := Answer{State: Yes, Retained: true}, Answer{State: Yes, Retained: true, Resent: true}
	for _, test := range []struct {
		name    string
		req     Request
		left    time.Duration
		replies []any
		want    Answer
		sent    []string
	}{
		{"retained", retain, 1500 * ms, []any{int64(1)}, retained, []string{sha + "1500"}},
		{"rounded up", retain, 1500*ms + 1, []any{int64(1)}, retained, []string{sha + "1501"}},
		{"a millisecond", retain, ms, []any{int64(1)}, retained, []string{sha + "1"}},
		{"less than a millisecond", retain, ms - 1, []any{int64(1)}, Answer{State: Yes}, []string{hand}},
		{"no time", braced, -time.Hour, []any{int64(1)}, Answer{State: Yes}, []string{release}},
		{"more than can be counted", retain, math.MaxInt64, []any{int64(1)}, retained, []string{sha + "9223372036854"}},
		{"another client's", retain, time.Second, []any{int64(0)}, Answer{State: Other}, []string{sha + "1000"}},
		{"absent", retain, time.Second, []any{int64(-1)}, Answer{State: Absent}, []string{sha + "1000"}},
		{"leaves the queue", again, time.Second, []any{int64(1)}, retained, []string{sha + "1000 in"}},
		{"no queue", braced, time.Second, []any{int64(1)}, retained, []string{"EVALSHA retain 1 } v r 1000"}},
		{"queue forbidden", again, time.Second, []any{noPerm, int64(1)}, retained, []string{sha + "1000 in", shaOne + "990"}},
		{"no script", retain, time.Second, []any{noScript, int64(1)}, retained, []string{sha + "1000", "EVAL" + strings.TrimPrefix(sha, "EVALSHA") + "990"}},
		{"reply lost", retain, time.Second, []any{errClosed, errClosed, int64(1)}, resent, []string{sha + "1000", sha + "990", sha + "980"}},
		{"reply lost, too late", retain, 10*ms + 999*time.Microsecond, []any{errClosed, int64(0)}, Answer{State: Other, Resent: true}, []string{sha + "11", hand}},
		{"no script, too late", retain, 10 * ms, []any{noScript, int64(1)}, Answer{State: Yes}, []string{sha + "10", hand}},
		{"queue forbidden, too late", retain, 10 * ms, []any{noPerm, noPerm, int64(1)}, Answer{State: Yes}, []string{sha + "10", hand, shaRelease}},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := &scripted{t: t, replies: test.replies, idle: 1}
				test.req.Timeout, test.req.RetainUntil = time.Second, time.Now().Add(test.left)
				got, err := NewRedis(distant{server}).Ask(t.Context(), test.req)
				if got != test.want || err != nil {
					t.Errorf("got %+v, %v, want %+v", got, err, test.want)
				}
				if !slices.Equal(server.got, test.sent) {
					t.Errorf("sent %q, want %q", server.got, test.sent)
				}
			})
		})
	}
}

func TestValidateRetain(t *testing.T) {
	for _, test := range []struct {
		op    Op
		as    string
		until time.Time
		ok    bool
	}{
		{Release, "r", time.Unix(1, 0), true},
		{Release, "r", time.Time{}, false},
		{Release, "v", time.Unix(1, 0), false},
		{Acquire, "r", time.Unix(1, 0), false},
		{Extend, "r", time.Unix(1, 0), false},
		{Check, "r", time.Unix(1, 0), false},
		{Check, "", time.Unix(1, 0), true},
	} {
		req := Request{Op: test.op, Name: "k", Value: "v", Expiry: time.Second, RetainAs: test.as, RetainUntil: test.until}
		if err := req.Validate(); (err == nil) != test.ok || err != nil && !errors.Is(err, ErrNotSent) {
			t.Errorf("%v with RetainAs %q until %v: got %v, want valid: %v", test.op, test.as, test.until, err, test.ok)
		}
	}
}
