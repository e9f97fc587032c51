package sim

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// vote simulates the script vote.lua. The function argument simulates the script that acquires the lock.
func (s *server) vote(t time.Duration, args []any, acquire func(time.Duration, []any) []any) (any, error) {
	n, keys := len(args)-3, 3+int(args[2].(int64))
	fences, least, guard := args[n].(int64), args[n+1].(int64), args[n+2].(int64)
	left := int64(0)
	if guard > 0 {
		left = s.guardTimeLeft(t, guard)
	}
	first := int64(0)
	lock := lockIndex(args[3])
	if owner := s.find(lock, t).value; owner == "" || owner == args[keys] {
		if left > 0 {
			return quarantine(left), nil
		}
		if fences > 0 || least > 0 {
			last := max(s.latestFence(lock, t), least)
			if fences > 0 {
				first = last + 1
			}
			s.storeFence(lock, last+fences, t)
		}
	}
	inner := int64(1) // the number of keys that the wrapped script uses
	if flags, ok := args[n-1].(string); ok && strings.Contains(flags, "queue") {
		inner = 2
	}
	return append(acquire(t, slices.Concat(args[:2], []any{inner}, args[3:3+inner], args[keys:n])), first), nil
}

// raise simulates the script raise.lua.
func (s *server) raise(t time.Duration, args []any) int64 {
	lock, lowest := lockIndex(args[3]), args[7].(int64)
	state := s.extend(t, slices.Concat(args[:4], args[5:7]))
	if state == 1 && s.fenceCounter(lock, t).token < lowest {
		s.storeFence(lock, max(s.latestFence(lock, t), lowest), t)
	}
	return state
}

// withCounterTTL simulates the script counterttl.lua, which wraps the script with the given name.
func (s *server) withCounterTTL(t time.Duration, inner string, args []any) (any, error) {
	n, keys := len(args)-2, 3+int(args[2].(int64))
	if key := args[2+args[n].(int64)].(string); !strings.HasSuffix(key, ":fence") {
		return nil, &pool.ServerError{Message: "ERR " + key + " is not a token counter"}
	}
	c := s.fenceCounter(lockIndex(args[3]), t)
	before := c.expires
	reply, err := s.runScript(t, inner, args[:n])
	if reply == int64(1) || c.expires > before {
		now, expiry, ttl := s.milliseconds(t), args[keys+1].(int64), args[n+1].(int64)
		c.expires = min(now+protocol.MaxCounterTTL.Milliseconds(), max(max(now, (c.token+999)/1000)+ttl, now+expiry, before))
	}
	return reply, err
}

// latestFence simulates the script fence.lua. It returns the greatest fencing token that the server may have issued.
func (s *server) latestFence(lock int, t time.Duration) int64 {
	c, clock := s.fenceCounter(lock, t), s.microseconds(t)
	if c.replID == s.incarnation.replID {
		clock -= clock % 1_000_000
	}
	latest := max(c.token, clock)
	if clock > c.token || c.replID != s.incarnation.replID {
		s.tokenByClock(lock, clockToken{t, latest})
	}
	return latest
}

// fenceCounter returns the counter of a lock's fencing tokens. The counter is empty if it has expired.
func (s *server) fenceCounter(lock int, t time.Duration) *counter {
	c := &s.helpers.fences[lock]
	if s.milliseconds(t) > c.expires {
		*c = counter{}
	}
	return c
}

// storeFence stores the greatest fencing token that the server has issued for a lock. The stored counter expires after
// a day.
func (s *server) storeFence(lock int, token int64, t time.Duration) {
	s.helpers.fences[lock] = counter{token, s.incarnation.replID, s.milliseconds(t) + protocol.MaxCounterTTL.Milliseconds()}
}

// guardTimeLeft simulates the script guard.lua. It returns the remaining milliseconds until the restart guard allows
// the server to grant locks. The result is 0 or less if the waiting time is over.
func (s *server) guardTimeLeft(t time.Duration, ms int64) int64 {
	current, now := &s.incarnation, s.milliseconds(t)
	current.guardedSince = min(current.guardedSince, t)
	record := s.helpers.guard
	if record.runID != current.runID || record.replID != current.replID && (current.secondOffset != -1 || record.masterChanges != current.masterChanges) {
		record.since = now
	}
	record = guardRecord{current.runID, current.replID, current.masterChanges, min(record.since, now)}
	if record != s.helpers.guard {
		s.helpers.guard = record
		s.saveSnapshot(t)
	}
	return record.since + ms - now
}

// inspect simulates the script inspect.lua, for the restart guard only.
func (s *server) inspect(t time.Duration, args []any) (any, error) {
	if left := s.guardTimeLeft(t, args[len(args)-1].(int64)); left > 0 {
		return quarantine(left), nil
	}
	return []any{}, nil
}

// quarantine returns the reply of a restart guard that refuses locks for the given number of milliseconds.
func quarantine(ms int64) string {
	return fmt.Sprintf("QUARANTINE no lock is granted for another %d ms", ms)
}
