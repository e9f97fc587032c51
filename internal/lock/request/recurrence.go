package request

// A Recurrence is the part that a request plays for a value that a later lock might have too, in any process. A late
// release would delete the key of that lock, so no such release becomes pending. Instead, acquires and releases are
// awaited, as in redsync: each is over only when the client has returned it. A node never hedges such a
// request, although the client can retry the command.
type Recurrence uint8

const (
	Unique    Recurrence = iota // the value does not recur
	Holding                     // an extension, which is not awaited
	Taking                      // an acquire, which its lane awaits
	Undoing                     // the release after a failed try, which its lane awaits
	Unlocking                   // the release of a holder, which its call awaits
)

// Recurs reports whether a later lock might have the value of q.
func (q *Spec) Recurs() bool { return q.Recurrence != Unique }

// Awaited reports whether q is over only when the client has returned it.
func (q *Spec) Awaited() bool { return q.Recurrence >= Taking }

// IsLastRelease reports whether q is a release that no pending release would repeat.
func (q *Spec) IsLastRelease() bool { return q.Recurrence >= Undoing }

// NeedsLane reports whether q is awaited even after its call has returned.
func (q *Spec) NeedsLane() bool { return q.Recurrence == Taking || q.Recurrence == Undoing }

// As returns q in another part, unless its value is unique.
func (q Spec) As(part Recurrence) Spec {
	if q.Recurrence != Unique {
		q.Recurrence = part
	}
	return q
}
