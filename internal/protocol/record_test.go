package protocol

import (
	"reflect"
	"slices"
	"testing"
	"time"
)

func TestRecord(t *testing.T) {
	s := &scripted{t: t, replies: []any{
		noScript, []any{int64(1), "o", int64(1500), int64(7), "12", int64(0), "v", int64(2000), int64(1), "w", int64(-1), int64(0)},
		[]any{int64(0), "", int64(0), int64(0), "", int64(0)},
	}}
	node := NewRedis(s)
	got, err := node.Record(t.Context(), time.Second, "a")
	want := Record{Held: true, Owner: "o", TTL: 1500 * time.Millisecond, Waiting: 7, Token: 12,
		Queue: []Waiter{{"v", 2 * time.Millisecond, true}, {"w", 0, false}}}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v, want %+v", got, err, want)
	}
	if got, err := node.Record(t.Context(), time.Second, "a}"); err != nil || !reflect.DeepEqual(got, Record{}) {
		t.Errorf("a free lock: got %+v, %v", got, err)
	}
	const record = " record 5 a a:redlatch:{a}:queue a:redlatch:{a}:readers a:redlatch:{a}:fence a:redlatch:{a}:permits 100"
	if want := []string{"EVALSHA" + record, "EVAL" + record, "EVALSHA peek 1 a}"}; !slices.Equal(s.got, want) {
		t.Errorf("sent %q, want %q", s.got, want)
	}
	for _, reply := range []any{
		nil, "OK", []any{}, integers(1, 2, 3, 4), []any{int64(1), "o", int64(1)},
		[]any{int64(1), "o", int64(1), int64(1), "", int64(0), "v"}, []any{int64(1), "o", int64(1), int64(1), "", int64(0), "v", "1", int64(1)},
	} {
		s.replies = []any{reply}
		if got, err := node.Record(t.Context(), time.Second, "a"); err == nil {
			t.Errorf("reply %v: got %+v, want an error", reply, got)
		}
	}
}

func TestForceRelease(t *testing.T) {
	s := &scripted{t: t}
	node := NewRedis(s)
	for _, c := range []struct {
		reply []any
		want  Answer
	}{
		{integers(1, 1500), Answer{State: Yes, TTL: 1500 * time.Millisecond}},
		{integers(1, -1), Answer{State: Yes, TTL: NoExpiry}},
		{integers(1, -2), Answer{State: Yes}},
		{integers(0, 0), Answer{State: Other}},
		{integers(-1, 0), Answer{State: Absent}},
	} {
		s.replies = []any{c.reply}
		got, err := node.ForceRelease(t.Context(), time.Second, "a", "o", "v", 2*time.Second)
		if err != nil || got != c.want {
			t.Errorf("reply %v: got %+v, %v, want %+v", c.reply, got, err, c.want)
		}
	}
	if want := "EVALSHA forcerelease 1 a o v 2000"; s.got[0] != want {
		t.Errorf("sent %q, want %q", s.got[0], want)
	}
}
