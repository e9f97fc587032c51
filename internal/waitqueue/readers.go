package waitqueue

import (
	"maps"
	"strings"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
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

func (e Entry) reads() bool { return strings.HasSuffix(e.Value, protocol.ReaderSuffix) }

// WriterBefore returns the value of a writer that waits before the reader of req, or "". It removes dead clients on its way.
func (q *Queue) WriterBefore(s Server, req protocol.Request) string {
	for i := 0; i < min(len(*q), reach); {
		switch e := (*q)[i]; {
		case e.Value == req.Value, e.since.After(s.Now.Add(-req.Waited)):
			return ""
		case !e.polls() && !s.Subscribed(e.Inbox):
			q.remove(e.Stored())
		case e.polls() && i == 0 && q.stoppedPolling(s.Now):
			q.removeFunc(Entry.polls)
		case e.reads():
			i++
		default:
			return e.Value
		}
	}
	return ""
}

// stoppedPolling reports whether the first client has missed its deadline. A client without a deadline receives one.
func (q *Queue) stoppedPolling(now time.Time) bool {
	if (*q)[0].deadline.IsZero() {
		q.setDeadline(now, protocol.Overdue+grace, true)
	}
	return (*q)[0].deadline.Sub(now) < time.Millisecond
}

// TakeFirst removes and notifies the first client, for which the caller then reserves the lock. It returns the client's
// value. If that client polls, TakeFirst removes all clients that poll.
func (q *Queue) TakeFirst(s Server) string {
	first := (*q)[0]
	if first.polls() {
		q.removeFunc(Entry.polls)
	} else {
		q.take(s, first)
	}
	return first.Value
}

// take removes a client that listens, and reports whether the client has received a notification.
func (q *Queue) take(s Server, e Entry) bool {
	q.remove(e.Stored())
	return s.Publish(e.Inbox, e.Value) > 0
}

// ReserveForReaders reserves entries in r for the readers that listen before the first writer, and notifies them.
func (q *Queue) ReserveForReaders(s Server, r Readers) {
	for i := 0; i < min(len(*q), reach); {
		switch e := (*q)[i]; {
		case !e.reads():
			return
		case e.polls():
			i++
		case q.take(s, e) && r[e.Value].IsZero():
			r[e.Value] = s.Now.Add(protocol.Reservation)
		}
	}
}
