package faults

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/protocol"
)

// A demoted master that has not synchronized lacks the keys of the new master, or has outdated keys.
func TestDemotedMasterNeverSaysNo(t *testing.T) {
	suite.OnEachImage(t, func(t *testing.T, g *servers.Group) {
		s := g.Spare(t, 1)
		_, err := s[0].Do("SET", "outdated", "another")
		suite.Must(t, err)
		_, err = s[0].Do("REPLICAOF", "127.0.0.1", "1") // no server listens there, in the container
		suite.Must(t, err)
		node := app.Pools(t, s)[0]
		for _, req := range []protocol.Request{
			{Op: protocol.Acquire, Explain: true},
			{Op: protocol.Acquire, Wait: true},
			{Op: protocol.Acquire, Fenced: true, Guard: time.Hour},
			{Op: protocol.Extend},
			{Op: protocol.Extend, Fence: 7},
			{Op: protocol.Check},
			{Op: protocol.Release},
			{Op: protocol.Release, HandOver: true, Again: true},
			{Op: protocol.Release, RetainAs: "retained", RetainUntil: time.Now().Add(time.Hour)},
			{Op: protocol.Acquire, AsReader: true, Wait: true},
			{Op: protocol.Extend, AsReader: true},
			{Op: protocol.Release, AsReader: true, HandOver: true},
		} {
			for _, req.Name = range []string{"missing", "outdated"} {
				req.Value, req.Expiry = "v", time.Minute
				if a, err := node.Ask(suite.Context(t), req); !strings.Contains(fmt.Sprint(err), "READONLY") {
					t.Errorf("%+v: got %v, %v, want READONLY", req, a.State, err)
				}
			}
		}
	})
}

// The call fails at once even if another client holds the lock, and even if the server has granted plain locks.
func TestDeniedCommandInAScriptIsAConfigurationError(t *testing.T) {
	suite.OnEachImage(t, func(t *testing.T, g *servers.Group) {
		s := g.Spare(t, 1)
		l := app.ClosingLocker(t, app.Locker(t, s))
		app.Lock(t, l.NewMutex("taken", app.LongTimeout))
		for denied, option := range map[string]redlatch.Option{"-info": redlatch.WithRestartGuard(time.Hour), "-time": redlatch.WithFence()} {
			_, err := s[0].Do("ACL", "SETUSER", "default", "+@all", denied)
			suite.Must(t, err)
			for _, name := range []string{"free", "taken"} {
				if err := l.NewMutex(name, app.LongTimeout, option).Lock(suite.Context(t)); !errors.Is(err, redlatch.ErrConfig) {
					t.Errorf("%s, %s lock: got %v, want ErrConfig", denied, name, err)
				}
			}
		}
	})
}
