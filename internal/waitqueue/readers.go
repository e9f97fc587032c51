package waitqueue

import (
	"maps"
	"strings"
	"time"

	"github.com/redlatch/redlatch/pool"
)

// Readers is the set of readers.lua. It maps the value of each reader to the time at which the reader expires.
type Readers map[string]time.Time

// Prune removes the readers that have expired at the given time.
func (r Readers) Prune(now time.Time) {
	maps.DeleteFunc(r, func(_ string, ends time.Time) bool { return !now.Before(ends) })
}

// Last returns when the last reader expires, or the zero time.
func (r Readers) Last() (last time.Time) {
	for _, ends := range r {
		if ends.After(last) {
			last = ends
		}
	}
	return last
}

func (e Entry) reads() bool { return strings.HasSuffix(e.Value, pool.ReaderSuffix) }

// WriterBefore returns the value of a writer that waits before the reader of req, or "". It removes dead clients on its way.
func (q *Queue) WriterBefore(s Server, req pool.Request) string {
	for _, e := range *q {
		switch {
		case e.Value == req.Value, e.since.After(s.Now.Add(-req.Waited)):
			return ""
		case q.dead(s, e):
			q.remove(e.Member())
		case !e.reads():
			return e.Value
		}
	}
	return ""
}

// dead reports whether a client is known to be gone. If the first client polls and has no deadline, it receives one.
func (q *Queue) dead(s Server, e Entry) bool {
	switch {
	case !e.polls():
		return !s.Subscribed(e.Inbox)
	case e.Member() != q.First():
		return false
	case e.deadline.IsZero():
		q.setDeadline(s.Now, pool.Overdue+grace, true)
		return false
	}
	return e.deadline.Sub(s.Now) < time.Millisecond
}

// TakeFirst removes and notifies the first client, for which the caller then reserves the lock. It returns the client's value.
func (q *Queue) TakeFirst(s Server) string {
	first := (*q)[0]
	q.take(s, first)
	return first.Value
}

// take removes a client, and reports whether the client has received a notification.
func (q *Queue) take(s Server, e Entry) bool {
	q.remove(e.Member())
	return !e.polls() && s.Publish(e.Inbox, e.Value) > 0
}

// Invite reserves entries in r for the readers that listen before the first writer, and notifies them.
func (q *Queue) Invite(s Server, r Readers) {
	for _, e := range *q {
		if !e.reads() {
			return
		}
		if !e.polls() && q.take(s, e) && r[e.Value].IsZero() {
			r[e.Value] = s.Now.Add(pool.Reservation)
		}
	}
}
