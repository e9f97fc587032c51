package protocol

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"strings"
	"testing"
)

func TestRemedy(t *testing.T) {
	refused := func(message string) error { return fmt.Errorf("driver: %w", &ServerError{Message: message}) }
	for _, test := range []struct {
		err  error
		want string // empty if a retry can succeed
	}{
		{refused("WRONGPASS invalid username-password pair or user is disabled."), "password"},
		{NotSent(refused("NOAUTH Authentication required.")), "password"},
		{refused("ERR Protocol error: unauthenticated multibulk length"), "password"},
		{&unknownOutcome{refused("ERR Protocol error: unauthenticated multibulk length")}, "password"},
		{&unknownOutcome{refused("NOPERM no permissions")}, ""}, // an earlier attempt might have set a key
		{refused("ERR invalid password"), "password"},
		{refused("ERR Client sent AUTH, but no password is set"), "password"},
		{refused("NOPERM this user has no permissions to access one of the keys used as arguments"), "docs/operating.md"},
		{refused("MOVED 3999 127.0.0.1:6381"), "cluster client"},
		{refused("CROSSSLOT Keys in request don't hash to the same slot"), "cluster client"},
		{refused("ERR SELECT is not allowed in cluster mode"), "database 0"},
		{refused("ERR DB index is out of range"), "no such database"},
		{refused("ERR unknown command 'EVALSHA', with args beginning with: "), "EVAL"},
		{refused("ERR unsupported command `evalsha`"), "EVAL"},
		{refused("DENIED Redis is running in protected mode"), "password"},
		{fmt.Errorf("get: %w", ErrClientClosed), "before its clients"},
		{fmt.Errorf("dial: %w", &tls.CertificateVerificationError{Err: errors.New("unknown authority")}), "TLS"},
		{fmt.Errorf("dial: %w", tls.RecordHeaderError{Msg: "not TLS"}), "TLS"},

		{nil, ""},
		{context.Canceled, ""},
		{ErrNoAnswer, ""},
		{errors.New("connection refused"), ""},
		{errors.New("WRONGPASS"), ""}, // not an error reply from a server
		{refused("LOADING Redis is loading the dataset in memory"), ""},
		{refused("BUSY Redis is busy running a script."), ""},
		{refused("READONLY You can't write against a read only replica."), ""},
		{refused("MASTERDOWN Link with MASTER is down"), ""},
		{refused("CLUSTERDOWN The cluster is down"), ""},
		{refused("TRYAGAIN Multiple keys request during rehashing of slot"), ""},
		{refused("ASK 3999 127.0.0.1:6381"), ""},
		{refused("OOM command not allowed when used memory > 'maxmemory'."), ""},
		{refused("MISCONF Redis is configured to save RDB snapshots"), ""},
		{refused("NOREPLICAS Not enough good replicas to write."), ""},
		{refused("ERR max number of clients reached"), ""},
		{refused("WRONGTYPE Operation against a key holding the wrong kind of value"), ""},
	} {
		if got, permanent := Remedy(test.err); permanent != (test.want != "") || !strings.Contains(got, test.want) {
			t.Errorf("%v: got %q, permanent: %v, want %q", test.err, got, permanent, test.want)
		}
	}
}
