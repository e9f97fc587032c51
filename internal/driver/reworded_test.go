package driver

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch/pool"
)

func TestRewordedReplies(t *testing.T) {
	const unchanged, null = "unchanged", "null"
	for _, test := range []struct{ lock, text, want string }{
		{"job", "cache: NOSCRIPT No matching script.", "NOSCRIPT No matching script."},
		{"ROOM:7", "cache: OOM command not allowed", "OOM command not allowed"},
		{"BUSY", "[set BUSY value]: NOPERM no key", "NOPERM no key"},
		{"job", "cache: ACL failure in script: no key", "ERR ACL failure in script: no key"},
		{"job", "cache: ERR Error running script (call to f_0): -READONLY no", "READONLY no"},
		{"job", "cache: redis nil message", null},
		{"job", "ERR in cache: read tcp 127.0.0.1:1: i/o timeout", unchanged},
		{"job", "first LOADING data, then context deadline exceeded", unchanged},
		{"job", "TASK has failed", unchanged},
	} {
		original := errors.New(test.text)
		got := unchanged
		switch err := restoreReply(original, []any{"SET", test.lock, "value"}).(type) {
		case nil:
			got = null
		case *pool.ServerError:
			got = err.Message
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
	for _, script := range pool.Scripts() {
		f.Add(script.Text)
	}
	f.Fuzz(func(t *testing.T, name string) {
		args := []any{"SET", name, "value"}
		err := fmt.Errorf("%v: too slow", args)
		if got := restoreReply(err, args); got != err {
			t.Errorf("got %#v, want the error of the hook", got)
		}
	})
}

// Go-redis 8 and the driver for redigo pass the error of a hook on to other commands of the batch, which may have run.
func TestRewordedReplyInABatchIsNotTrusted(t *testing.T) {
	for _, text := range []string{"cache: redis: nil", "cache: NOPERM no key", "READONLY replica"} {
		synctest.Test(t, func(t *testing.T) {
			c := newBatchTest(t, &client{result: func([]any) error { return errors.New(text) }})
			c.do(t.Context(), time.Second, text, true)
			c.sentWords()
		})
	}
}
