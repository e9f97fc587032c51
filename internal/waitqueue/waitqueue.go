// Package waitqueue implements in Go what the scripts wait.lua, handover.lua, retain.lua and join.lua do with a wait
// queue. The simulated servers use it. It does not simulate denied commands.
//
// Invariant: no method changes the elements of a Queue in place, so a copy of a Queue is a snapshot.
package waitqueue

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
)

// An Entry is a client in a wait queue.
type Entry struct {
	Inbox, Value string // Inbox is empty if the client polls

	since    time.Time // when the client began to wait
	deadline time.Time // zero, unless the client has been first and polls
	expected bool      // the deadline is that for an announcement, and not that of an announced poll
	booking  booking
}

// Stored returns the entry as the server stores it in the sorted set.
func (e Entry) Stored() string { return e.Inbox + " " + e.Value }

func (e Entry) polls() bool { return e.Inbox == "" }

// A Queue is the wait queue of a lock. Its first element is the next client in line.
type Queue []Entry

// A Server is the environment of a Queue during one request.
type Server struct {
	Now        time.Time
	Publish    func(inbox, value string) int // returns the number of receivers
	Subscribed func(inbox string) bool

	// ByValue orders clients that began to wait at the same time by their values, and not by their requests.
	ByValue bool
}

const (
	grace = 500 * time.Millisecond // how long an overdue client has to announce its polls
	reach = 16                     // a release looks for a client that listens among this many clients
)

var (
	within = regexp.MustCompile(`within (\d+)`)
	books  = regexp.MustCompile(`book (\d+) (\d+)`)
)

// Flags sets the fields of req that the words in the flags of wait.lua or handover.lua stand for. The flag "again" of
// wait.lua and the flag "leave" of handover.lua both set Again.
func Flags(req *protocol.Request, flags string) {
	has := func(word string) bool { return strings.Contains(flags, word) }
	req.Listens, req.ReportNext, req.Again = has("listens"), has("next"), has("again") || has("leave")
	req.HandOver, req.RollCall = has("hand"), has("call")
	req.Defers = has("defer")
	if m := within.FindStringSubmatch(flags); m != nil {
		ms, _ := strconv.ParseInt(m[1], 10, 32)
		req.PollsWithin = time.Duration(ms) * time.Millisecond
	}
	if m := books.FindStringSubmatch(flags); m != nil {
		req.Booking, _ = strconv.ParseUint(m[1], 10, 64)
		ms, _ := strconv.ParseInt(m[2], 10, 32)
		req.BookedFor = time.Duration(ms) * time.Millisecond
	}
}

// First returns the first entry as the server stores it, or "".
func (q Queue) First() string {
	if len(q) == 0 {
		return ""
	}
	return q[0].Stored()
}

func (q Queue) index(stored string) int {
	return slices.IndexFunc(q, func(e Entry) bool { return e.Stored() == stored })
}

func (q *Queue) removeFunc(remove func(Entry) bool) { *q = slices.DeleteFunc(slices.Clone(*q), remove) }

func (q *Queue) remove(stored string) {
	q.removeFunc(func(e Entry) bool { return e.Stored() == stored })
}

// setDeadline sets the deadline of the first entry, with the precision of deadline.lua.
func (q *Queue) setDeadline(now time.Time, after time.Duration, expected bool) {
	const tick = 10 * time.Millisecond
	*q = slices.Clone(*q)
	first := &(*q)[0]
	if first.deadline.IsZero() {
		first.since = first.since.Truncate(tick).Add(-tick)
	}
	first.deadline, first.expected = now.Add(min(after, time.Second)+tick-1).Truncate(tick), expected
}

// Leave removes the client of req, and reports whether it was first.
func (q *Queue) Leave(req protocol.Request) bool {
	first := q.First()
	q.remove(req.Inbox + " " + req.Value)
	q.remove(" " + req.Value)
	return q.First() != first
}

// Withdraw is like Leave for a Release. If the client is not in the queue, another process may have waited with its value.
func (q *Queue) Withdraw(req protocol.Request) bool {
	if q.index(req.Inbox+" "+req.Value) >= 0 || q.index(" "+req.Value) >= 0 {
		return q.Leave(req)
	}
	first := q.First()
	for _, e := range (*q)[:min(len(*q), reach)] {
		if e.Value == req.Value {
			q.remove(e.Stored())
		}
	}
	return q.First() != first
}

// Quit removes a client that stops waiting. If this client was first, Quit notifies the next one.
func (q *Queue) Quit(s Server, req protocol.Request) {
	if q.Withdraw(req) && len(*q) > 0 && !(*q)[0].polls() {
		s.Publish((*q)[0].Inbox, (*q)[0].Value)
	}
}

// Defer is called for an Acquire with Wait that has found the lock free. It returns the value of the client that receives a
// reservation instead, or "".
func (q *Queue) Defer(s Server, req protocol.Request) string {
	if !req.Defers || len(*q) == 0 {
		return ""
	}
	first := (*q)[0]
	if first.polls() || first.Value == req.Value || !q.take(s, first) {
		return ""
	}
	return first.Value
}

// Join adds the client of an Acquire that has found the lock taken. It returns the fields Place and NotSubscribed of the
// answer.
func (q *Queue) Join(s Server, req protocol.Request) (place int, notSubscribed bool) {
	notSubscribed = req.Listens && !s.Subscribed(req.Inbox)
	me, before := Entry{Value: req.Value, since: s.Now.Add(-req.Waited)}, Entry{Inbox: req.Inbox, Value: req.Value}
	if req.Listens && !notSubscribed {
		me.Inbox, before.Inbox = req.Inbox, ""
	}
	if i := q.index(before.Stored()); i >= 0 && before.Inbox != me.Inbox && req.Again && !s.ByValue { // the client keeps its place among equals
		*q = slices.Clone(*q)
		(*q)[i] = me
		slices.SortStableFunc(*q, func(a, b Entry) int { return a.since.Compare(b.since) })
	}
	if q.index(me.Stored()) < 0 {
		if req.Again {
			q.remove(before.Stored())
		}
		i := slices.IndexFunc(*q, func(e Entry) bool {
			order := e.since.Compare(me.since)
			return order > 0 || s.ByValue && cmp.Or(order, cmp.Compare(e.Value, me.Value)) > 0
		})
		if i < 0 {
			i = len(*q)
		}
		*q = slices.Insert(slices.Clone(*q), i, me)
	}
	if !req.Again {
		return protocol.Joined, notSubscribed
	}
	for i := 0; ; {
		switch other := (*q)[i]; {
		case other.Stored() == me.Stored():
			if me.polls() && !req.Listens && req.PollsWithin >= time.Millisecond {
				q.setDeadline(s.Now, req.PollsWithin.Truncate(time.Millisecond), false)
			}
			return 1, notSubscribed
		case other.polls() && !me.polls():
			i++
		case !other.polls() && !s.Subscribed(other.Inbox):
			q.remove(other.Stored())
		default:
			return q.index(me.Stored()) + 1, notSubscribed
		}
	}
}

// A Successor is the client to which a Release hands the lock. Its Value is empty if the lock becomes free.
type Successor struct {
	Value   string
	TTL     time.Duration // of the key
	Granted bool          // the key is not a reservation, but the grant of a booking
}

// HandOver serves a Release with HandOver.
func (q *Queue) HandOver(s Server, req protocol.Request) Successor {
	next := q.grant(s, req)
	if !next.Granted {
		next.Value, next.TTL = q.choose(s, req.Next)
	}
	switch {
	case next.Value == "":
	case req.RollCall:
		q.removeFunc(func(e Entry) bool {
			if !e.polls() {
				s.Publish(e.Inbox, e.Value)
			}
			return !e.polls()
		})
	default:
		q.inviteFirst(s, req)
	}
	return next
}

// choose removes the client that receives a reservation, and returns its value and the time to live, or an empty value.
func (q *Queue) choose(s Server, next string) (value string, ttl time.Duration) {
	if i := q.index(next); i >= 0 {
		if e := (*q)[i]; !e.polls() && q.take(s, e) {
			return e.Value, protocol.Reservation
		}
	}
	for shorter := true; shorter && len(*q) > 0; {
		front := (*q)[:min(len(*q), reach)]
		switch first := front[0]; {
		case !first.polls():
		case first.deadline.IsZero():
			if s.Now.Sub(first.since) >= protocol.Overdue {
				q.setDeadline(s.Now, grace, true)
			}
		case first.deadline.Sub(s.Now) < time.Millisecond:
			q.removeFunc(Entry.polls)
		case !first.expected:
			q.remove(first.Stored())
			return first.Value, first.deadline.Sub(s.Now).Truncate(time.Millisecond)
		}
		shorter = false
		for _, e := range front {
			if !e.polls() && q.take(s, e) {
				return e.Value, protocol.Reservation
			}
			shorter = shorter || !e.polls()
		}
	}
	return "", 0
}

// Notify sends a message to the first client that listens.
func (q Queue) Notify(s Server) {
	for _, e := range q {
		if !e.polls() && s.Publish(e.Inbox, e.Value) > 0 {
			return
		}
	}
}
