package protocol

import (
	"errors"
	"slices"
	"testing"
	"time"
)

func TestRedisRegister(t *testing.T) {
	s := &scripted{t: t}
	node := NewRedis(s)
	registration := Registration{Name: "n", Configuration: "c", TTL: time.Minute, Timeout: time.Second}

	s.replies = []any{noScript, []any{int64(1500), "m", "c", "d"}}
	got, err := node.Register(t.Context(), registration)
	if err != nil || got.Name != "m" || got.Age != 1500*time.Millisecond || !slices.Equal(got.Configurations, []string{"c", "d"}) {
		t.Errorf("got %+v, %v", got, err)
	}
	const args = " register 2 {redlatch}:node {redlatch}:configurations n 0 c 60000 86400000"
	if want := []string{"EVALSHA" + args, "EVAL" + args}; !slices.Equal(s.got, want) {
		t.Errorf("sent %q, want %q", s.got, want)
	}

	s.got, s.replies = nil, []any{[]any{int64(-1), ""}}
	if got, err := node.Register(t.Context(), Registration{Known: true, Timeout: time.Second}); err != nil || got.Name != "" || got.Age != 0 {
		t.Errorf("a node without a name: got %+v, %v", got, err)
	}
	if want := []string{"EVALSHA register 2 {redlatch}:node {redlatch}:configurations  1  0 86400000"}; !slices.Equal(s.got, want) {
		t.Errorf("sent %q, want %q", s.got, want)
	}

	for _, reply := range []any{nil, "OK", []any{}, []any{int64(1)}, []any{"1", "n"}, []any{int64(1), nil}, []any{int64(1), "n", int64(2)}} {
		s.replies = []any{reply}
		if got, err := node.Register(t.Context(), registration); err == nil {
			t.Errorf("reply %v: got %+v, want an error", reply, got)
		}
	}
	s.replies = []any{wrong}
	if _, err := node.Register(t.Context(), registration); !errors.Is(err, wrong) {
		t.Errorf("got %v, want %v", err, wrong)
	}
}
