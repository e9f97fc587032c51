package sim

import (
	"fmt"
	"strings"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/waitqueue"
)

// queue returns the wait queue of a lock. The result is empty if the queue has expired.
func (s *server) queue(lock int, t time.Duration) *waitqueue.Queue {
	if s.milliseconds(t) > s.queueExpiry[lock] {
		s.queues[lock] = nil
	}
	return &s.queues[lock]
}

// around returns the environment of the wait queues at the time t.
func (s *server) around(t time.Duration) waitqueue.Server {
	return waitqueue.Server{
		Now:        time.UnixMicro(s.microseconds(t)),
		Publish:    func(channel, value string) int { return s.publish(channel, value, t) },
		Subscribed: func(channel string) bool { return s.subscribers(channel) > 0 },
		ByValue:    true, // a real server also compares the channels, but they differ in each replay
	}
}

// wait simulates the script wait.lua.
func (s *server) wait(t time.Duration, args []any) []any {
	lock, own := lockIndex(args[3]), args[3+args[2].(int64):]
	value, channel, flags := own[0].(string), own[2].(string), own[5].(string)
	k, q := s.find(lock, t), s.queue(lock, t)
	found := k.value // s.set changes k
	if strings.Contains(flags, "own") && k.value != value {
		return []any{int64(0), int64(0), int64(-1), k.value, "", int64(1)}
	}
	if !strings.Contains(flags, "queue") {
		if k.value == "" || k.value == value {
			s.set(lock, value, own[1].(int64), t)
			return []any{int64(1), int64(0), int64(0), found, "", int64(1)}
		}
		return []any{int64(0), k.expires - s.milliseconds(t), int64(0), k.value, "", int64(1)}
	}
	req := protocol.Request{Value: value, Inbox: channel, Waited: time.Duration(own[3].(int64)) * time.Microsecond}
	req.Expiry = time.Duration(own[1].(int64)) * time.Millisecond
	waitqueue.Flags(&req, flags)
	if k.value == "" {
		if first := q.Defer(s.around(t), req); first != "" {
			s.reserve(lock, first, protocol.Reservation, t)
		}
	}
	if k.value == "" || k.value == value {
		if req.Again && k.value == "" {
			q.Leave(req)
		}
		s.set(lock, value, own[1].(int64), t)
		next := ""
		if req.ReportNext {
			next = q.First()
		}
		return []any{int64(1), int64(0), int64(-1), found, next, int64(1)}
	}
	place, notSubscribed := q.Join(s.around(t), req)
	subscribed := int64(1)
	if notSubscribed {
		subscribed = 0
	}
	by, books := bookingDeadline(flags)
	if s.milliseconds(t) <= by && q.Book(s.around(t), req, k.value) {
		subscribed = 2
	}
	s.queueExpiry[lock] = s.milliseconds(t) + own[4].(int64)
	reply := []any{int64(0), k.expires - s.milliseconds(t), int64(place), k.value, "", subscribed}
	if books {
		reply = append(reply, s.milliseconds(t))
	}
	return reply
}

// bookingDeadline returns the latest time at which a request with the given flags of wait.lua may book.
func bookingDeadline(flags string) (milliseconds int64, books bool) {
	_, numbers, books := strings.Cut(flags, "book ")
	fmt.Sscan(numbers, new(uint64), new(int64), &milliseconds)
	return milliseconds, books
}

// handOver simulates the script handover.lua.
func (s *server) handOver(t time.Duration, args []any) int64 {
	lock, own := lockIndex(args[3]), args[3+args[2].(int64):]
	req := protocol.Request{Value: own[0].(string), Inbox: own[2].(string), Next: own[3].(string)}
	waitqueue.Flags(&req, own[1].(string))
	k, q := s.find(lock, t), s.queue(lock, t)
	switch {
	case req.Again && k.value == req.Value:
		q.Withdraw(req)
	case req.Again:
		q.Quit(s.around(t), req)
	}
	if k.value != req.Value || !req.HandOver {
		return s.release(k, req.Value, t)
	}
	next := q.HandOver(s.around(t), req)
	if next.Value == "" {
		return s.release(k, req.Value, t)
	}
	s.recordRelease(k, t)
	if next.Granted {
		s.grant(lock, next.Value, next.TTL, t)
	} else {
		s.reserve(lock, next.Value, next.TTL, t)
	}
	return 1
}

// leavesQueue reports whether a command for check.lua has the key of the wait queue.
func leavesQueue(args []any) bool { return args[2] == int64(2) }

// checkAndLeave simulates the script check.lua for a client that leaves the wait queue.
func (s *server) checkAndLeave(t time.Duration, args []any) []any {
	value, inbox := args[5].(string), args[7].(string)
	s.queue(lockIndex(args[3]), t).Leave(protocol.Request{Inbox: inbox, Value: value})
	return s.check(t, []any{args[0], args[1], int64(1), args[3], value})
}

// grant sets a lock's key for a client that has booked the lock.
func (s *server) grant(lock int, value string, ttl, t time.Duration) {
	s.set(lock, value, ttl.Milliseconds(), t)
	s.keys[lock].granted = true
	change := &s.changes[len(s.changes)-1]
	change.granted, change.ttl = true, ttl
}

// reserve sets a lock's key for a waiting client.
func (s *server) reserve(lock int, value string, ttl, t time.Duration) {
	s.set(lock, value, ttl.Milliseconds(), t)
	s.keys[lock].reserved = true
	s.changes[len(s.changes)-1].reserved = true
}

// retain simulates the script retain.lua.
func (s *server) retain(t time.Duration, args []any) int64 {
	keys, lock := args[2].(int64), lockIndex(args[3])
	own := args[3+keys:]
	value, newValue, ms := own[0].(string), own[1].(string), own[2].(int64)
	k, q := s.find(lock, t), s.queue(lock, t)
	notify := keys > 1 && len(own) > 3 && q.Withdraw(protocol.Request{Inbox: own[3].(string), Value: value})
	if k.value == value {
		notify = notify || k.expires-s.milliseconds(t) > ms
		s.recordRelease(k, t)
		s.set(lock, newValue, ms, t)
		s.changes[len(s.changes)-1].isNew = false // the key continues with its new value
	}
	if notify && keys > 1 {
		q.Notify(s.around(t))
	}
	return k.state(newValue)
}
