package driver

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/redlatch/redlatch/internal/driver/role"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/shared"
)

// A State contains all that the drivers remember about one client. All pools with the same connections share it, because
// a program can create a pool for each request. A State points to its client only for a limited time.
type State struct {
	Refusals protocol.Refusals
	Replied  atomic.Bool // the server has replied since the client was created, or last failed to connect
	Trial    Trial       // finds out where a new connection leads
	Spares   Spares
	Usage    Usage
	Marks    Marks

	closed atomic.Bool // a second command has confirmed that the client is closed

	mu          sync.Mutex
	pausedUntil time.Time      // see Pause; guarded by mu
	nextReload  time.Time      // see Recovery; guarded by mu
	abandoned   map[string]int // by lock value, the acquires that the client has not returned; guarded by mu
}

var states shared.Map[State]

// StateOf returns the State for a result of [SharedClient].
func StateOf(sharedClient any) *State { return states.Of(sharedClient) }

// SharedClient implements [protocol.Sharer] for a client. The second argument contains the clients that [Unwrap] has found
// in it. Unless there is exactly one, SharedClient returns the client itself.
func SharedClient(client any, own []any) any {
	if len(own) > 1 {
		return client
	}
	if len(own) == 1 {
		client = own[0]
	}
	return original(Pipelined(client))
}

// redialPause is longer than the delay between the retries of a pending release, so these retries keep the pause going.
const redialPause = 1200 * time.Millisecond

// Pause records that new connections do not help, because the server closes them or is a replica.
func (s *State) Pause() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pausedUntil = time.Now().Add(redialPause)
}

// Paused reports whether Pause was called recently. A driver then neither leaves a connection nor repeats a command.
func (s *State) Paused() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Now().Before(s.pausedUntil)
}

// abandon records that the client library can still send a command whose caller has given up. Call the returned function
// when the library has returned the command.
func (s *State) abandon(args []any) (forget func()) {
	if RoleOf(args) != role.Acquires {
		return func() {}
	}
	value := lockValue(args)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.abandoned == nil {
		s.abandoned = make(map[string]int)
	}
	s.abandoned[value]++
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.abandoned[value]--
		if s.abandoned[value] == 0 {
			delete(s.abandoned, value)
		}
	}
}

// MayAcquire reports whether the client library can still send an abandoned acquire with the given value.
func (s *State) MayAcquire(value string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.abandoned[value] > 0
}

// MayAcquireAny reports whether the client library has yet to return any abandoned acquire.
func (s *State) MayAcquireAny() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.abandoned) > 0
}
