package checkup_test

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/check"
	"github.com/redlatch/redlatch/internal/message"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

func refusing(err error) *server {
	s := goodServer("a")
	s.refuse = func(protocol.Request) error { return err }
	return s
}

func TestCheckNamesTheCause(t *testing.T) {
	sentinel := refusing(refusal("ERR unknown command 'evalsha', with args beginning with: 'job' "))
	sentinel.facts = check.Inspection{Server: "redis", Version: "7.0.15", Mode: "sentinel", Replicas: -1}
	for want, s := range map[string]*server{
		"error #0: this server is a Sentinel":    sentinel,
		"check the TLS settings":                 refusing(protocol.NotSent(tls.RecordHeaderError{Msg: "not TLS"})),
		"close the Locker before its clients":    refusing(protocol.NotSent(pool.ErrClientClosed)),
		"this server is not part of a Redis":     refusing(protocol.NotSent(refusal("ERR This instance has cluster support disabled"))),
		"correct the user name and the password": refusing(errors.New("WRONGPASS as a plain error")),
	} {
		r := redlatch.New(s).Check(t.Context(), "job")
		if got := findings(r); len(got) != 1 || !strings.Contains(got[0], want) || !errors.Is(r.Err(), redlatch.ErrConfig) {
			t.Errorf("got the findings %q and the error %v, want one finding with %q, and ErrConfig", got, r.Err(), want)
		}
	}
}

// A server that requires TLS closes the connection of another client, or ignores that client.
func TestCheckSuggestsTLS(t *testing.T) {
	const advice = "if the server requires TLS"
	reset := &net.OpError{Op: "read", Err: syscall.ECONNRESET}
	for _, err := range []error{pool.ErrClosed, protocol.NotSent(io.EOF), protocol.NotSent(reset), protocol.NoAnswer(time.Second), os.ErrDeadlineExceeded} {
		if got := redlatch.New(refusing(err)).Check(t.Context(), "job").String(); !strings.Contains(got, advice) {
			t.Errorf("%v: got %q, want %q", err, got, advice)
		}
	}
	stalls := goodServer("a")
	stalls.refuse = refuses(protocol.NoAnswer(time.Second), acquires(""))
	for _, s := range []*server{stalls, refusing(protocol.NotSent(syscall.ECONNREFUSED))} {
		if got := redlatch.New(s).Check(t.Context(), "job").String(); !strings.Contains(got, "does not answer") || strings.Contains(got, advice) {
			t.Errorf("got %q, want a server that does not answer, and no advice about TLS", got)
		}
	}
}

// A style changes the words and the remedies of the findings, but neither names nor replies.
func TestCheckInStyle(t *testing.T) {
	down := errors.New("WithRestartGuard is down for 90s")
	ctx := message.WithStyle(t.Context(), message.Style{
		Terms:    strings.NewReplacer("WithRestartGuard", "GUARD"),
		Duration: func(d time.Duration) string { return fmt.Sprint(d.Seconds(), " seconds") },
		Remedy:   func(err error) string { return fmt.Sprint("is down: ", errors.Is(err, down)) },
	})
	volatile, full := goodServer("b"), goodServer("c")
	volatile.facts.Persistence = check.Persistence{Log: "no", Snapshots: "no"}
	full.refuse = refuses(refusal("OOM no"), acquires(""))
	got := findings(redlatch.New(refusing(down), volatile, full).With(redlatch.WithExpiry(time.Minute)).Check(ctx, "WithRestartGuard"))
	want := []string{
		`error #2: clients cannot use the lock "WithRestartGuard": OOM no; is down: false`,
		"error #0: the server does not answer: WithRestartGuard is down for 90s; is down: true",
		"warning #1: the server stores nothing on disk: a restart loses every lock; the default pause of 30 seconds ends before such a lock does: use GUARD(60 seconds) or longer",
		"warning #0: the check cannot see clients",
		"note if a rare second holder",
	}
	if !slices.EqualFunc(got, want, strings.HasPrefix) {
		t.Errorf("got %q, want %q", got, want)
	}
}
