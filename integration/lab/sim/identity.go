package sim

import (
	"fmt"
	"strings"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
)

// An identity is what a server tells about itself, together with the truth that the judge needs. It never changes. A server
// has a new identity with each replication id.
type identity struct {
	id, run     string
	predecessor string // the id that the server reports as its previous one, or ""
	booted      int64  // when the process has started, in microseconds on the server's clock
	loaded      bool   // the process has started from an append-only file
	fed         bool   // the process has been a replica

	started    time.Duration // the true time at which the process has started
	restarted  bool          // the process has taken the place of one that had ended
	since      time.Duration // the true time from which the server has this identity
	promotions int           // how often a replica of the node was promoted until then
}

// oldAge is the age of a server that has run for long before the scenario.
const oldAge = time.Hour

// A disclosure determines how a node answers the question who it is.
type disclosure uint8

const (
	tells        disclosure = iota
	tellsNothing            // the node denies INFO
	rejectsLook             // in addition, a proxy rejects the variants of scripts that only add look.lua
)

// boot returns the identity of a process that has started at the given time.
func (s *server) boot(started time.Duration) identity {
	return identity{booted: s.microseconds(started), started: started}
}

// assume gives the server the ids of its incarnation, and the rest of next, from the time t on.
func (s *server) assume(next identity, t time.Duration) {
	next.id, next.run, next.since = s.incarnation.replID, s.incarnation.runID, t
	s.incarnation.identity = &next
}

// looks reports whether the script with the given name runs inside look.lua.
func looks(script string) bool {
	return strings.HasPrefix(script, "look+") || strings.Contains(script, "vote+") || strings.HasPrefix(script, "join+")
}

// look simulates the script look.lua, which wraps the script with the given name.
func (s *server) look(t time.Duration, inner string, args []any) (any, error) {
	cleared, args := args[len(args)-1].(string), args[:len(args)-1]
	if cleared == "" || cleared == protocol.MemoryUnknown { // a simulated server is never full
		return s.runScript(t, inner, args)
	}
	seen := s.incarnation.replID
	switch {
	case s.spec.disclosure != tells:
		seen = ""
	case !strings.Contains(cleared+" ", " "+seen+" "):
		if seen = s.describe(t); cleared != protocol.AnyServer {
			return []any{seen}, nil
		}
	}
	reply, err := s.runScript(t, inner, args)
	if err != nil {
		return nil, err
	}
	if inner == "set" && reply.([]any)[0] == int64(1) && seen == s.incarnation.replID {
		return seen, nil
	}
	return append(reply.([]any), seen), nil
}

// beat simulates the script beat.lua, which wraps the script with the given name.
func (s *server) beat(t time.Duration, inner string, args []any) (any, error) {
	if args[len(args)-1] == protocol.MemoryUnknown { // a simulated server is never full
		args = args[:len(args)-1]
	}
	reply, err := s.runScript(t, inner, args)
	if err != nil {
		return nil, err
	}
	id := ""
	if s.spec.disclosure == tells {
		id = s.incarnation.replID
	}
	return append(reply.([]any), id), nil
}

// describe returns what look.lua reports about a server that the client has not listed. As in Redis, the uptime is the
// difference of two times in whole seconds.
func (s *server) describe(t time.Duration) string {
	const second, someBytes = 1_000_000, 4096
	who, now := s.incarnation.identity, s.microseconds(t)
	predecessor, fileSize := "0000000000", 0
	if who.predecessor != "" {
		predecessor = who.predecessor
	}
	if who.loaded {
		fileSize = someBytes
	}
	past := "unfed"
	if who.fed {
		past = "fed"
	}
	uptime := wholeUnits(now, second) - wholeUnits(who.booted, second)
	fraction := (now - wholeUnits(now, second)*second) / 1000
	return fmt.Sprintf("%s %s %s standalone %d %03d %d %s", who.id, who.run, predecessor, uptime, fraction, fileSize, past)
}

// wholeUnits returns n/unit, rounded down even if n is negative.
func wholeUnits(n, unit int64) int64 { return (n - (n%unit+unit)%unit) / unit }

// setScript simulates the script set.lua.
func (s *server) setScript(t time.Duration, args []any) []any {
	return s.acquire(t, args)[:1]
}
