// Package health decides whether a server counts as failing. Only events, logs and metrics depend on a [State], never a
// vote. [StopsEverything] also decides which servers a try can skip.
package health

import (
	"errors"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/redlatch/redlatch/internal/lock/restart"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// ErrNoVote indicates that a node's vote does not count. Such a node has served a request, but does not support a
// feature that the request requires, such as a fencing token.
var ErrNoVote = errors.New("the vote of this server does not count")

// UnwritableAcquire stands for an acquire whose answer has [protocol.Answer.Unwritable]. No request has this operation.
const UnwritableAcquire protocol.Op = math.MaxUint8

// Served returns the operation to record if a server's answer to op is a.
func Served(op protocol.Op, a protocol.Answer) protocol.Op {
	if a.Unwritable {
		return UnwritableAcquire
	}
	return op
}

// A State records whether a server fails. The zero value is a server that works. A State is safe for concurrent use.
type State struct {
	failing atomic.Bool // err is not nil; written under mu

	mu       sync.Mutex
	err      error       // the latest failure; nil if the server works; guarded by mu
	op       protocol.Op // the operation that has led to err; guarded by mu
	acquired bool        // the server has served an acquire since err; guarded by mu
}

// Failing reports whether the server fails.
func (s *State) Failing() bool { return s.failing.Load() }

// Failure returns the latest error of the server, or nil if the server works.
func (s *State) Failure() error {
	if !s.Failing() {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.err
}

// Record records the result of op. The error is nil if the server has served the request.
func (s *State) Record(op protocol.Op, err error) {
	if err == nil && !s.Failing() {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case err != nil:
		s.err = err
		s.op = op
		s.acquired = false
	case s.showsRecovery(op):
		s.err = nil
	case op == protocol.Acquire:
		s.acquired = true
	}
	s.failing.Store(s.err != nil)
}

// showsRecovery reports whether a served operation ends the failure. Not every operation does: a full server refuses
// acquires, but serves releases. The caller holds mu.
func (s *State) showsRecovery(served protocol.Op) bool {
	switch pause := restart.PauseOf(s.err); {
	case pause != nil: // other calls can have a shorter pause, or none
		return pause.Rest() == 0
	case served == s.op, StopsEverything(s.err):
		return true
	case served == protocol.Release:
		return s.acquired // a whole turn has worked, and the program might never repeat the refused operation
	case served == protocol.Check, served == UnwritableAcquire: // they write nothing
		return false
	}
	return stopsWrites(s.err)
}

// StopsEverything reports whether a server that fails with err serves no operation.
func StopsEverything(err error) bool {
	if errors.As(err, new(*pool.ServerError)) {
		return RefusedWith(err, "loading", "busy ")
	}
	return !errors.Is(err, ErrNoVote)
}

// stopsWrites reports whether a server that fails with err serves no write, as in a failover.
func stopsWrites(err error) bool {
	return RefusedWith(err, "readonly", "noreplicas", "misconf", "clusterdown", "masterdown", "noauth", "wrongpass", "max number of clients")
}

// RefusedWith reports whether err is an error reply that contains one of the texts. The reply is converted to lower case
// first, so the texts must be in lower case.
func RefusedWith(err error, texts ...string) bool {
	var refusal *pool.ServerError
	if !errors.As(err, &refusal) {
		return false
	}
	reply := strings.ToLower(refusal.Message)
	return slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(reply, text) })
}
