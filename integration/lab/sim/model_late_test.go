package sim

import (
	"slices"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch/integration/lab/model"
	"github.com/redlatch/redlatch/internal/protocol"
)

// In worlds with model.World.Thirds, the clients have the default timeouts, so they wait for late answers and send
// further copies of their requests. The expiry is so short that a call can wait for all of it.
const (
	patientExpiry = maxPatience
	patientTick   = patientExpiry/3 + 10*time.Millisecond
)

// minHold returns the WithMinHold duration, which is a tick longer than the expiry.
func (s *modelReplay) minHold() time.Duration {
	if s.Thirds {
		return 4 * patientTick
	}
	return modelMinHold
}

// A modelPool is the pool of a modelClient. Only a single, bounded pool lets the requests of a lock overlap.
type modelPool struct {
	*protocol.Redis
	bounded bool
}

// Bounded implements [protocol.Bounded].
func (p modelPool) Bounded() bool { return p.bounded }

// A lateReply is the reply to a command that a node has run, but that its client has not yet received.
type lateReply struct {
	*command
	outcome result
}

// withhold reports whether the reply to c must wait until the client accepts it in the model. The caller holds mu.
func (s *modelReplay) withhold(c *command, r result) bool {
	if !s.Thirds || s.immediate || !slices.Contains(slices.Concat(acquires, extends), c.script()) {
		return false
	}
	s.late = append(s.late, lateReply{c, r})
	return true
}

// answer passes the late replies to the given scripts to the client of e.
func (s *modelReplay) answer(e model.Event, scripts []string) {
	s.mu.Lock()
	for _, l := range s.late {
		if l.client == e.Client && slices.Contains(scripts, l.script()) {
			l.reply(l.outcome)
		}
	}
	s.mu.Unlock()
	synctest.Wait()
}

// acquiresOf returns the acquires that the client of e has sent to the node of e, and that have not yet arrived.
func (s *modelReplay) acquiresOf(e model.Event) []*command {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(s.commands), func(c *command) bool {
		return c.client != e.Client || c.node != e.Node || !slices.Contains(acquires, c.script())
	})
}

// awaitSecondCopy waits until the client of e has repeated its acquire, because a probe has overtaken the first copy.
func (s *modelReplay) awaitSecondCopy(e model.Event) {
	for end := time.Now().Add(patientTick / 2); len(s.acquiresOf(e)) < 2; synctest.Wait() {
		if time.Now().After(end) {
			panic("the client has not repeated its acquire")
		}
		time.Sleep(time.Millisecond)
	}
}

// giveUp cancels the call of a client. A patient client then waits briefly for the answer to its acquire.
func (s *modelReplay) giveUp(e model.Event) {
	s.client(e).cancel()
	if s.Thirds {
		time.Sleep(minCleanupWait / 2)
	}
}

// grant delivers the acquires of a client. A patient client has sent several copies. Only the latest copy arrives, so
// that the earlier ones are left for later events.
func (s *modelReplay) grant(e model.Event) {
	copies := s.acquiresOf(e)
	if !s.Thirds || len(copies) == 0 {
		receive(acquires)(s, e)
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.deliverAndLog(copies[len(copies)-1])
}

// checkKeys sets s.broken if the key of a released lock has returned, or if the key of a retained lock expires too early.
// The check is only for worlds with one node.
func (s *modelReplay) checkKeys() {
	s.mu.Lock()
	defer s.mu.Unlock()
	n, created := s.servers[0], make(map[string]bool)
	for _, change := range n.changes {
		if s.ChecksRelease && change.isNew && created[change.value] {
			s.broken = model.Revived
		}
		created[change.value] = true
	}
	expires := s.start.Add(n.trueTime(n.keys[0].expires + 1))
	for _, c := range s.clients {
		if s.ChecksRetention && time.Now().Before(c.retained) && expires.Before(c.retained) {
			s.broken = model.Shortened
		}
	}
}
