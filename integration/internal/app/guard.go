package app

import (
	"errors"
	"testing"
	"time"

	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// FencedAndGuarded is a request to acquire a lock with a fencing token and the restart guard.
var FencedAndGuarded = protocol.Request{Op: protocol.Acquire, Name: "lock", Value: "v", Expiry: time.Minute, Timeout: suite.Timeout, Fenced: true, Guard: time.Millisecond}

// Vote asks the server for the named lock, using a restart guard of the given duration. It returns the error of the
// request.
func Vote(t *testing.T, s *servers.Server, key string, guard time.Duration) error {
	a, err := Pools(t, []*servers.Server{s})[0].Ask(suite.Context(t), protocol.Request{
		Op: protocol.Acquire, Name: key, Value: "v", Expiry: time.Minute, Timeout: suite.Timeout, Guard: guard,
	})
	if err == nil && (a.State != protocol.Yes || !a.Guarded) {
		t.Errorf("%s: got %+v, want yes, with the guard applied", key, a)
	}
	return err
}

// AwaitVote waits until the server grants locks to clients that use the restart guard with the given duration.
func AwaitVote(t *testing.T, s *servers.Server, key string, guard time.Duration) error {
	// Poll, because the server sends no notification when the duration of the restart guard has passed on its clock.
	for deadline := time.Now().Add(suite.Timeout); ; time.Sleep(10 * time.Millisecond) {
		if err := Vote(t, s, key, guard); !errors.Is(err, pool.ErrQuarantined) || time.Now().After(deadline) {
			return err
		}
	}
}
