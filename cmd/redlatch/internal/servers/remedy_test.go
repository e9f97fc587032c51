package servers

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"

	"github.com/redlatch/redlatch/internal/protocol"
)

// An outer run removes REDLATCH_PASSWORD, so the advice must not name that variable.
func TestRemedyInANestedRun(t *testing.T) {
	for outerValue, want := range map[string]string{"": "or REDLATCH_PASSWORD)", "value": "use REDLATCH_PASSWORD_FILE"} {
		t.Setenv("REDLATCH_VALUE", outerValue)
		for _, reply := range []string{"NOAUTH Authentication required.", "ERR Protocol error: unauthenticated multibulk length"} {
			if got := remedyOf(errors.New(reply)); !strings.Contains(got, want) {
				t.Errorf("%s: got %q, want %q", reply, got, want)
			}
		}
	}
}

// Silence suggests TLS only if the client could turn TLS on, and the server has never replied.
func TestRemedyForSilence(t *testing.T) {
	working, locked := miniredis.RunT(t), miniredis.RunT(t)
	locked.RequireAuth("password")
	for _, test := range []struct {
		address  string
		contact  bool
		suggests bool
	}{
		{working.Addr(), false, true},
		{working.Addr(), true, false},
		{locked.Addr(), true, false},
		{"rediss://" + working.Addr(), false, false},
		{"unix:///socket", false, false},
	} {
		c, err := New(test.address, Access{NodeTimeout: time.Minute})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(c.Close)
		if test.contact {
			c.Ping(t.Context())
		}
		silence := protocol.NoAnswer(time.Second)
		for _, got := range []string{c.ErrorTexts([]error{silence}), c.Servers[0].ErrorText(silence), c.Style().Remedy(silence)} {
			if strings.Contains(got, "use rediss://") != test.suggests {
				t.Errorf("%+v: got %q", test, got)
			}
		}
	}
}
