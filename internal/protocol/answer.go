package protocol

import (
	"errors"
	"fmt"
	"time"
)

// A State is the result of a [Request]. The zero value is invalid.
type State uint8

const (
	// Yes means that the key holds the request's Value. After a Release, Yes means that the key
	// held this value, and that the client no longer holds the lock.
	Yes State = 1 + iota
	// Other means that another client holds the lock.
	Other
	// Absent means that the key does not exist.
	Absent
)

// String returns the name of the state in lower case.
func (s State) String() string {
	switch s {
	case Yes:
		return "yes"
	case Other:
		return "other"
	case Absent:
		return "absent"
	}
	return fmt.Sprintf("State(%d)", uint8(s))
}

// Joined is the value of Answer.Place for a client that has just joined the wait queue.
const Joined = -1

// NoExpiry is the time to live of a key that never expires.
const NoExpiry time.Duration = -1

// An Answer is a node's answer to a [Request].
type Answer struct {
	State State // the flags follow, in the same word: each frame of a request copies an Answer, and must fit into a small stack

	// Retained means that a Release with RetainAs has kept the key instead of deleting it. A Pool
	// that does not support RetainAs deletes the key and leaves Retained false.
	Retained bool

	// NotSubscribed means that the node found no subscriber for the Inbox of an Acquire, even
	// though Request.Listens was true. The client must poll until it has subscribed again.
	NotSubscribed bool

	// Unwritable means that an Acquire with Wait has found the lock taken on a node that could not
	// have granted a free lock either, for example because its memory is full.
	Unwritable bool

	// Booked means that the node has stored the booking of an Acquire: see Request.Booking.
	Booked bool

	// Guarded means that the node checked the restart guard before it granted the lock: see
	// Request.Guard.
	Guarded bool

	// Queued means that a Release with Request.Again might have left the client in the wait queue,
	// because the node temporarily refuses access to the queue. The caller can repeat the Release
	// later.
	Queued bool

	// Resent means that the request may have been sent more than once, because a connection broke
	// before the reply arrived. State describes only the last attempt, so a Release whose first
	// attempt succeeded can report Absent or Other instead of Yes.
	Resent bool

	// NearlyFull means that the node has read its memory, and is about to evict keys: see Request.CheckMemory.
	NearlyFull bool

	// TTL is the key's time to live in whole milliseconds, or [NoExpiry]. It is 0 if the time to
	// live is unknown. A Check reports the TTL. An Acquire with Explain reports it if the key
	// exists.
	TTL time.Duration

	// Place is the client's place in the wait queue after an Acquire with Wait. The client in place
	// 1 is the next to receive the lock. Place is [Joined] if the client has just joined the queue
	// or has acquired the lock. It is 0 if the node has no wait queue.
	Place int

	// Owner is the value of the key. It identifies the client that holds the lock. An Acquire with
	// Explain or Wait sets Owner if the key exists. So does an Acquire that was sent twice, and has
	// found the key of its first attempt. After a successful Acquire with Wait, Owner is thus the
	// request's Value if the lock was handed to the client, and empty if the lock was free.
	// A Check of a node that is not a [Reader] may set Owner too.
	Owner string

	// Next identifies the first client in the wait queue after a successful Acquire with
	// ReportNext. It can be used as Request.Next in a later Release. It is empty if no client
	// waits. For a reader, see Request.AsReader.
	Next string

	// Fence is the fencing token that an Acquire with Fenced has received. After an Extend that
	// sets Request.Fence, this field repeats that number if the node guarantees that all future
	// tokens will be greater. In all other cases, it is 0.
	Fence uint64

	// Server identifies the master that has answered an Acquire with Request.Look, or a Check with
	// Request.Identifies. It contains no space, and changes whenever the master may have lost data, as in a
	// restart or a failover. It is empty if the node does not tell. Origin is nil unless Server is set, and
	// Request.Look does not list it.
	Server string
	Origin *Origin

	// Permits is the answer to Request.Permits or Request.Pass. It is nil if the node has not used a
	// wait queue for permits.
	Permits *PermitAnswer
}

// AnswerSentTwice decides whether an Acquire succeeded if the request was sent twice and the second
// attempt found req.Value already in the key. Either the first attempt set the key, or another
// client uses the same value. The age of the key distinguishes the two cases. The arguments are the
// key's time to live and the time since the first attempt began.
//
// If the key was set before the first attempt began, the answer is Other. If the first attempt may
// have set the key, the answer is Yes. If Reused is set, AnswerSentTwice returns an error instead
// of Yes, since an earlier request may have set the key. The result is correct even if the server's
// clock runs twice as fast as the client's clock.
func (req Request) AnswerSentTwice(ttl, elapsed time.Duration) (Answer, error) {
	// Exclusion: an older key with the same value belongs to another client.
	const (
		fastestClock = 2                // the speed of the server's clock at most, relative to the client's
		rounding     = time.Millisecond // servers count in whole milliseconds
	)
	switch since := ttl >= req.Expiry.Truncate(time.Millisecond)-fastestClock*elapsed-rounding; {
	case !since, ttl == NoExpiry: // the key predates the first attempt, so another client uses the same value
		return Answer{State: Other, TTL: ttl, Owner: req.Value}, nil
	case req.Reused:
		return Answer{}, errReused
	}
	return Answer{State: Yes, Owner: req.Value}, nil
}

var errReused = errors.New("the key holds this value, but the reply was lost, and another client may use the same value")
