package protocol

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestMissingScriptNeedsOneCommand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &scripted{t: t, replies: []any{&ServerError{Message: "NOSCRIPT"}, NotSent(ErrNoAnswer), int64(1), int64(1)}}
		shared := new(Refusals)
		for range 3 {
			NewRedisWithRefusals(s, shared).Ask(t.Context(), Request{Op: Release, Name: "n", Value: "v", Timeout: time.Second})
		}
		got := strings.ReplaceAll(strings.Join(s.got, " "), " release 1 n v", "")
		if want := "EVALSHA EVAL EVAL EVALSHA"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	})
}
