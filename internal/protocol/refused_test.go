package protocol

import (
	"errors"
	"strings"
	"testing"
	"time"
)

// The advice names the command that the server has refused, whatever the name of the lock is.
func TestAdviceNamesTheCause(t *testing.T) {
	for reply, want := range map[string]string{
		"ERR DB index is out of range":                                            "no such database",
		"ERR unknown command `SELECT`, with args beginning with: `1`, ":           "only the database 0",
		"ERR unknown command 'sentinel', with args beginning with: 'scripts' ":    "not a Sentinel",
		"ERR This instance has cluster support disabled":                          "not part of a Redis Cluster",
		"ERR unknown command 'CLUSTER'":                                           "not part of a Redis Cluster",
		"ERR unknown command 'HELLO'":                                             "when it connects",
		"ERR unknown command 'AUTH'":                                              "when it connects",
		"NOPERM this user has no permissions to run the 'select' command":         "when it connects",
		"NOPERM User app has no permissions to run the 'client|setname' command":  "when it connects",
		"ERR unknown command 'set', with args beginning with: 'AUTH' ":            "if the server is a Sentinel",
		"ERR unknown command 'subscribe', with args beginning with: 'a' ":         "must allow this command",
		"ERR unknown command 'evalsha', with args beginning with: 'AUTH script' ": "EVAL and EVALSHA; if the server is a Sentinel",
		"ERR unknown command, with args beginning with: 'invalid password'":       "EVAL and EVALSHA",
	} {
		c := conversation{Request: Request{Op: Acquire, Name: "job", Fenced: true, Guard: time.Minute}}
		err := c.whyRefused(&ServerError{Message: reply})
		if errors.Is(err, ErrUnsupported) || err.Error() != reply {
			t.Errorf("%s: got %q, want the reply without blame on the script", reply, err)
		}
		if got, permanent := Remedy(err); !permanent || !strings.Contains(got, want) {
			t.Errorf("%s: got %q, permanent: %v, want %q", reply, got, permanent, want)
		}
	}
}
