package reworded_test

import (
	"errors"
	"fmt"
	"testing"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/reworded"
)

func TestRewordedReplies(t *testing.T) {
	const none, null = "", "null"
	for _, test := range []struct{ lock, text, want string }{
		{"job", "cache: NOSCRIPT No matching script.", "NOSCRIPT No matching script."},
		{"ROOM:7", "cache: OOM command not allowed", "OOM command not allowed"},
		{"BUSY", "[set BUSY value]: NOPERM no key", "NOPERM no key"},
		{"job", "cache: ACL failure in script: no key", "ERR ACL failure in script: no key"},
		{"job", "cache: redis nil message", null},
		{"job", "ERR in cache: read tcp 127.0.0.1:1: i/o timeout", none},
		{"job", "first TRYAGAIN later, then context deadline exceeded", none},
		{"job", "TASK has failed", none},
	} {
		err := errors.New(test.text)
		got := reworded.Refusal(err, "SET", test.lock, "value")
		if reworded.Null(err, "SET", test.lock, "value") {
			got = null
		}
		if got != test.want {
			t.Errorf("%s: got %s, want %s", test.text, got, test.want)
		}
	}
}

func FuzzPrintedNameIsNoReply(f *testing.F) {
	for _, name := range []string{"NOPERM", "a:NOSCRIPT No matching script.", "redis: nil", "ACL failure in script"} {
		f.Add(name)
	}
	for _, script := range protocol.Scripts() {
		f.Add(script.Text)
	}
	f.Fuzz(func(t *testing.T, name string) {
		args := []any{"SET", name, "value"}
		err := fmt.Errorf("%v: too slow", args)
		if reworded.Refusal(err, args...) != "" || reworded.Null(err, args...) {
			t.Errorf("got a reply in %q, want none", err)
		}
	})
}
