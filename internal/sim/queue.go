package sim

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/redlatch/redlatch/pool"
)

// A queueEntry is the entry of a client in the wait queue of a lock.
type queueEntry struct {
	since   int64  // when the client began to wait, in microseconds on the server's clock
	channel string // the channel on which the client receives notifications; empty if it receives none
	value   string
}

// member returns the entry as the server stores it.
func (e queueEntry) member() string { return e.channel + " " + e.value }

// A queue is the wait queue of a lock. Its first element is the next client in line. Methods never change a queue, but
// return a new one.
type queue []queueEntry

func (q queue) without(members ...string) queue {
	return slices.DeleteFunc(slices.Clone(q), func(e queueEntry) bool { return slices.Contains(members, e.member()) })
}

func (q queue) index(member string) int {
	return slices.IndexFunc(q, func(e queueEntry) bool { return e.member() == member })
}

// with returns a copy of q that includes e, or q itself if it already includes e. Entries with the same time are
// ordered by their values. A real server also compares the channel names, but the simulator ignores them because they
// differ in each replay.
func (q queue) with(e queueEntry) queue {
	if q.index(e.member()) >= 0 {
		return q
	}
	i, _ := slices.BinarySearchFunc(q, e, func(a, b queueEntry) int {
		return cmp.Or(cmp.Compare(a.since, b.since), cmp.Compare(a.value, b.value), -1)
	})
	return slices.Insert(slices.Clone(q), i, e)
}

// queue returns the wait queue of a lock. The result is empty if the queue has expired.
func (s *server) queue(lock int, t time.Duration) queue {
	if s.milliseconds(t) > s.queueExpiry[lock] {
		s.queues[lock] = nil
	}
	return s.queues[lock]
}

// wait simulates the script wait.lua.
func (s *server) wait(t time.Duration, args []any) []any {
	lock, own := lockIndex(args[3]), args[3+args[2].(int64):]
	value, channel, flags := own[0].(string), own[2].(string), own[5].(string)
	k, q := s.find(lock, t), s.queue(lock, t)
	if !strings.Contains(flags, "queue") {
		if k.value == "" || k.value == value {
			s.set(lock, value, own[1].(int64), t)
			return []any{int64(1), int64(0), int64(0), "", "", int64(1)}
		}
		return []any{int64(0), k.expires - s.milliseconds(t), int64(0), k.value, "", int64(1)}
	}
	canNotify, again := strings.Contains(flags, "listens"), strings.Contains(flags, "again")
	if k.value == "" || k.value == value {
		if again && k.value == "" {
			q = q.without(channel+" "+value, " "+value)
		}
		s.set(lock, value, own[1].(int64), t)
		s.queues[lock] = q
		next := ""
		if strings.Contains(flags, "next") && len(q) > 0 {
			next = q[0].member()
		}
		return []any{int64(1), int64(0), int64(-1), "", next, int64(1)}
	}
	subscribed := int64(1)
	if canNotify && s.subscribers(channel) == 0 {
		canNotify, subscribed = false, 0
	}
	entry := queueEntry{s.microseconds(t) - own[3].(int64), "", value}
	// An entry contains the channel only if the client is subscribed. If the subscription has begun or ended since the
	// last request, the client is still queued as oldEntry.
	oldEntry := queueEntry{channel: channel, value: value}
	if canNotify {
		entry.channel, oldEntry.channel = channel, ""
	}
	if again && q.index(entry.member()) < 0 {
		q = q.without(oldEntry.member())
	}
	q = q.with(entry)
	position := int64(-1)
	if again {
		q, position = s.positionOf(q, entry, t)
	}
	s.queues[lock], s.queueExpiry[lock] = q, s.milliseconds(t)+own[4].(int64)
	return []any{int64(0), k.expires - s.milliseconds(t), position, k.value, "", subscribed}
}

// positionOf returns the position of the given entry in the queue, counted from 1. It first removes clients at the
// front whose subscriptions have ended, and also returns the remaining queue.
func (s *server) positionOf(q queue, own queueEntry, t time.Duration) (queue, int64) {
	for i := 0; ; {
		switch other := q[i]; {
		case other == own, other.member() == own.member():
			return q, 1
		case other.channel == "" && own.channel != "":
			i++
		case other.channel != "" && s.subscribers(other.channel) == 0:
			q = q.without(other.member())
		default:
			return q, int64(q.index(own.member())) + 1
		}
	}
}

// handOver simulates the script handover.lua.
func (s *server) handOver(t time.Duration, args []any) int64 {
	lock, value, flags := lockIndex(args[3]), args[5].(string), args[6].(string)
	k := s.find(lock, t)
	if strings.Contains(flags, "leave") {
		before := s.queue(lock, t)
		after := before.without(args[7].(string)+" "+value, " "+value)
		s.queues[lock] = after
		if len(after) > 0 && after[0] != before[0] && k.value != value {
			s.publish(after[0].channel, after[0].value, t)
		}
	}
	if k.value != value {
		return s.release(k, value, t)
	}
	next := args[8].(string)
	for strings.Contains(flags, "hand") {
		q := s.queue(lock, t)
		switch {
		case q.index(next) >= 0:
			s.queues[lock] = q.without(next)
		case len(q) == 0:
			return s.release(k, value, t)
		default:
			next = q[0].member()
			s.queues[lock] = q[1:]
		}
		channel, to, _ := strings.Cut(next, " ")
		if channel == "" || s.publish(channel, to, t) > 0 {
			s.recordRelease(k, t)
			s.set(lock, to, int64(pool.Reservation/time.Millisecond), t)
			s.keys[lock].reserved = true
			s.changes[len(s.changes)-1].reserved = true
			return 1
		}
		next = ""
	}
	return s.release(k, value, t)
}

// retain simulates the script retain.lua.
func (s *server) retain(t time.Duration, args []any) int64 {
	keys, lock := args[2].(int64), lockIndex(args[3])
	own := args[3+keys:]
	value, newValue, ms := own[0].(string), own[1].(string), own[2].(int64)
	k, q, notify := s.find(lock, t), s.queue(lock, t), false
	if keys == 1 {
		q = nil
	} else if len(own) > 3 {
		before := q
		q = before.without(own[3].(string)+" "+value, " "+value)
		notify = len(q) > 0 && q[0] != before[0]
		s.queues[lock] = q
	}
	if k.value == value {
		notify = notify || k.expires-s.milliseconds(t) > ms
		s.recordRelease(k, t)
		s.set(lock, newValue, ms, t)
	}
	for _, e := range q {
		if notify && e.channel != "" && s.publish(e.channel, e.value, t) > 0 {
			break
		}
	}
	return k.state(newValue)
}
