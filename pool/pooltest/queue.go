package pooltest

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redlatch/redlatch/pool"
)

// A waiter is an entry in a wait queue. Its member field consists of the client's inbox, a space,
// and the client's value.
type waiter struct {
	member string
	since  time.Time
}

// wait emulates wait.lua. The script's keys are args[:keys]. The caller holds s.mu.
func (s *Server) wait(keys int, args []string) string {
	own := args[keys:]
	if len(own) != 6 || (keys == 2) != strings.Contains(own[5], "queue") {
		return "-ERR wait.lua has one key, or two if it uses the wait queue, and six arguments\r\n"
	}
	name, queue, inbox, flags := args[0], args[keys-1], own[2], own[5]
	req := pool.Request{Op: pool.Acquire, Name: name, Value: own[0], Expiry: duration(own[1], time.Millisecond)}
	if err := req.Validate(); err != nil {
		return fmt.Sprintf("-ERR %v\r\n", err)
	}
	// An Extend request succeeds if the lock was already handed to this client. Do not send a Check
	// first, because the key could expire between the Check and the Extend.
	extend := req
	extend.Op, req.Explain = pool.Extend, true
	a := s.ask(extend)
	handed := a.State == pool.Yes
	if !handed {
		a = s.ask(req)
	}
	if a.State == pool.Yes {
		if !handed && keys == 2 && strings.Contains(flags, "again") {
			s.leave(queue, inbox+" "+req.Value, " "+req.Value)
		}
		if keys == 1 {
			return waitReply(1, 0, 0, "", "", 1)
		}
		next := ""
		if members := s.queues[queue]; strings.Contains(flags, "next") && len(members) > 0 {
			next = members[0].member
		}
		return waitReply(1, 0, pool.Joined, "", next, 1)
	}
	subscribed := 1
	if strings.Contains(flags, "listens") && s.listeners(inbox) == 0 {
		own[5], subscribed = strings.Replace(flags, "listens", "", 1), 0
	}
	place := 0
	if keys == 2 {
		place = s.join(queue, own)
	}
	return waitReply(0, a.TTL.Milliseconds(), place, a.Owner, "", subscribed)
}

func waitReply(state int, ttl int64, place int, owner, next string, subscribed int) string {
	return fmt.Sprintf("*6\r\n:%d\r\n:%d\r\n:%d\r\n%s%s:%d\r\n", state, ttl, place, bulk(owner), bulk(next), subscribed)
}

// join adds the client to the wait queue and returns its place.
func (s *Server) join(queue string, own []string) int {
	value, inbox := own[0], own[2]
	listens, again := strings.Contains(own[5], "listens"), strings.Contains(own[5], "again")
	me, other := inbox+" "+value, " "+value
	if !listens {
		me, other = other, me
	}
	if s.place(queue, me) == 0 {
		since := time.Now().Add(-duration(own[3], time.Microsecond))
		i := slices.IndexFunc(s.queues[queue], func(w waiter) bool { return w.since.After(since) })
		if i < 0 {
			i = len(s.queues[queue])
		}
		s.queues[queue] = slices.Insert(s.queues[queue], i, waiter{me, since})
		if again && me != other {
			s.leave(queue, other)
		}
	}
	if !again {
		return pool.Joined
	}
	for before := 0; ; {
		first := s.queues[queue][before].member
		switch inbox, _, _ := strings.Cut(first, " "); {
		case first == me:
			return 1
		case inbox == "" && listens:
			before++
		case inbox != "" && s.listeners(inbox) == 0:
			s.leave(queue, first)
		default:
			return s.place(queue, me)
		}
	}
}

// place returns the place of a member in the wait queue, or 0 if it is not there.
func (s *Server) place(queue, member string) int {
	return 1 + slices.IndexFunc(s.queues[queue], func(w waiter) bool { return w.member == member })
}

// first returns the first member of a wait queue, or "" if the queue is empty.
func (s *Server) first(queue string) string {
	if len(s.queues[queue]) == 0 {
		return ""
	}
	return s.queues[queue][0].member
}

func (s *Server) leave(queue string, members ...string) {
	s.queues[queue] = slices.DeleteFunc(s.queues[queue], func(w waiter) bool { return slices.Contains(members, w.member) })
}

// handOver does the same as handover.lua. The caller holds s.mu.
func (s *Server) handOver(args []string) string {
	if len(args) != 6 {
		return "-ERR handover.lua has two keys and four arguments\r\n"
	}
	name, queue, value, flags, next := args[0], args[1], args[2], args[3], args[5]
	req := pool.Request{Op: pool.Release, Name: name, Value: value}
	if err := req.Validate(); err != nil {
		return fmt.Sprintf("-ERR %v\r\n", err)
	}
	a := s.ask(req)
	if strings.Contains(flags, "leave") {
		was := s.first(queue)
		s.leave(queue, args[4]+" "+value, " "+value)
		if is := s.first(queue); is != was && a.State != pool.Yes {
			inbox, first, _ := strings.Cut(is, " ")
			s.publish(inbox, first)
		}
	}
	for a.State == pool.Yes && strings.Contains(flags, "hand") {
		if next == "" || s.place(queue, next) == 0 {
			if len(s.queues[queue]) == 0 {
				break
			}
			next = s.queues[queue][0].member
		}
		s.leave(queue, next)
		inbox, nextValue, _ := strings.Cut(next, " ")
		if nextValue != "" && (inbox == "" || s.publish(inbox, nextValue) > 0) {
			s.ask(pool.Request{Op: pool.Acquire, Name: name, Value: nextValue, Expiry: pool.Reservation})
			break
		}
		next = ""
	}
	return ":" + strconv.Itoa(number(a.State)) + "\r\n"
}

// retain emulates retain.lua. The script's keys are args[:keys]. The caller holds s.mu.
func (s *Server) retain(keys int, args []string) string {
	own := args[keys:]
	if keys > 2 || len(own) < 3 || own[1] == "" {
		return "-ERR retain.lua has one or two keys and three or four arguments\r\n"
	}
	name, queue, value := args[0], args[keys-1], own[0]
	retained := pool.Request{Op: pool.Acquire, Name: name, Value: own[1], Expiry: duration(own[2], time.Millisecond)}
	release := pool.Request{Op: pool.Release, Name: name, Value: value}
	if err := errors.Join(retained.Validate(), release.Validate()); err != nil {
		return fmt.Sprintf("-ERR %q\r\n", err)
	}
	was := s.first(queue)
	if len(own) > 3 {
		s.leave(queue, own[3]+" "+value, " "+value)
	}
	notify := s.first(queue) != was
	state := s.ask(pool.Request{Op: pool.Check, Name: name, Value: own[1]}).State
	if ttl := s.ask(pool.Request{Op: pool.Check, Name: name, Value: value}).TTL; s.ask(release).State == pool.Yes {
		state = s.ask(retained).State
		notify = notify || ttl > retained.Expiry
	}
	for _, w := range s.queues[queue] {
		if inbox, value, _ := strings.Cut(w.member, " "); notify && inbox != "" && s.publish(inbox, value) > 0 {
			break
		}
	}
	return ":" + strconv.Itoa(number(state)) + "\r\n"
}
