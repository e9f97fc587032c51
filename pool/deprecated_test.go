package pool

import (
	"errors"
	"slices"
	"testing"
	"time"
)

func TestDeprecatedCommands(t *testing.T) {
	s := &scripted{t: t, replies: []any{[]any{int64(0), "n"}, integers(1, 1000), int64(3), int64(2), wrong}}
	node := NewRedis(s)
	mark := Mark{Name: "n", Known: true, Configuration: "c", Lasts: time.Minute, Timeout: time.Second}
	if got, err := node.Mark(t.Context(), mark); err != nil || got.Name != "n" {
		t.Errorf("Mark: got %+v, %v", got, err)
	}
	if got, err := node.Seize(t.Context(), time.Second, "a", "o", "v", time.Minute); err != nil || got.State != Yes {
		t.Errorf("Seize: got %+v, %v", got, err)
	}
	for _, name := range []string{"a", "a{"} {
		if err := node.Forget(t.Context(), time.Second, name); err != nil {
			t.Errorf("Forget: %v", err)
		}
	}
	if err := node.Forget(t.Context(), time.Second, "a}"); !errors.Is(err, wrong) {
		t.Errorf("Forget: got %v, want %v", err, wrong)
	}
	if err := node.Listen(t.Context(), "inbox", nil, nil); !errors.Is(err, ErrDeaf) {
		t.Errorf("Listen: got %v, want %v", err, ErrDeaf)
	}
	want := []string{
		"EVALSHA register 2 {redlatch}:node {redlatch}:configurations n 1 c 60000 86400000",
		"EVALSHA forcerelease 1 a o v 60000",
		"EVAL 3 a a:redlatch:{a}:queue a:redlatch:{a}:fence",
		"EVAL 2 a{ {a{}:redlatch-fence",
		"EVAL 1 a}",
	}
	if !slices.Equal(s.got, want) {
		t.Errorf("sent %q, want %q", s.got, want)
	}
}

func TestDeprecatedCareful(t *testing.T) {
	for req, want := range map[Request]bool{
		{Op: Acquire, Wait: true}:         false,
		{Op: Acquire, Fenced: true}:       true,
		{Op: Acquire, Fence: 1}:           true,
		{Op: Acquire, Guard: time.Second}: true,
		{Op: Extend, Fence: 1}:            true,
		{Op: Extend, Guard: time.Second}:  false,
		{Op: Look, Fence: 1}:              false,
	} {
		if got := req.Careful(); got != want {
			t.Errorf("%+v: got %v, want %v", req, got, want)
		}
	}
}

func TestDeprecatedLineScript(t *testing.T) {
	// The time to retain the key is over, so the release must hand over the lock.
	req := Request{Op: Release, Name: "a", Value: "v", HandOver: true, RetainAs: "r", RetainUntil: time.Unix(1, 0)}
	if valid, invalid := req.Check(), (Request{}).Check(); valid != nil || !errors.Is(invalid, ErrNotSent) {
		t.Errorf("Check: got %v and %v, want nil and ErrNotSent", valid, invalid)
	}
	if script, args, ok := req.LineScript(); !ok || script.Hash != handoverScript.Hash || args[0] != "a" {
		t.Errorf("got %s, %v, %v, want handover.lua", script.Hash, args, ok)
	}
	if got, err := req.LineAnswer(int64(1)); err != nil || got.State != Yes {
		t.Errorf("got %+v, %v, want yes", got, err)
	}
	if !LineForbidden(&ServerError{Message: "NOPERM no"}) || LineForbidden(wrong) {
		t.Error("LineForbidden must be true for NOPERM, and false for WRONGTYPE")
	}
}
