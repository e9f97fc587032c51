package otel

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool"
)

func TestErrorType(t *testing.T) {
	refused := &redlatch.NodeError{Err: errors.New("OOM command not allowed")}
	silent := &redlatch.NodeError{Node: 1, Err: pool.ErrNoAnswer}
	for _, c := range []struct {
		want string
		err  error
	}{
		{"config", fmt.Errorf("%w: no pool", redlatch.ErrConfig)},
		{"closed", redlatch.ErrClosed},
		{"taken", redlatch.ErrTaken},
		{"taken", errors.Join(context.DeadlineExceeded, redlatch.ErrTaken)}, // the context ended during the wait
		{"quarantined", errors.Join(redlatch.ErrNoQuorum, &redlatch.NodeError{Err: pool.ErrQuarantined})},
		{"no_answer", errors.Join(redlatch.ErrNoQuorum, refused, silent)},
		{"no_answer", errors.Join(redlatch.ErrLost, redlatch.ErrNoQuorum, silent)}, // lost because renewals timed out
		{"no_quorum", errors.Join(redlatch.ErrNoQuorum, refused)},
		{"no_quorum", errors.Join(redlatch.ErrNotReleased, refused)},
		{"not_retained", redlatch.ErrNotRetained},
		{"lost", redlatch.ErrLost},
		{"not_held", redlatch.ErrNotHeld},
		{"canceled", context.Canceled},
		{"timeout", context.DeadlineExceeded},
		{"node_error", refused},
		{"_OTHER", errors.New("no value")},
	} {
		if got := errorType(c.err); got != c.want {
			t.Errorf("%v: got %s, want %s", c.err, got, c.want)
		}
	}
}
