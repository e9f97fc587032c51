// Package pool defines the interface between a lock and its servers, and implements it for Redis.
//
// A [Pool] represents one lock server, called a node. Each request to a node acquires, extends,
// releases or checks one lock.
//
// [NewRedis] returns a node for a Redis server. It requires a [Commander], which sends commands to
// that server. The subpackages goredis, redigo, rueidis and valkeygo are drivers for common client
// libraries. Each has a NewPool function that turns a client into a node.
package pool

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"
)

// A Pool represents one node: an independent lock server, usually a Redis master.
type Pool interface {
	// Ask sends a request to the node and returns the node's answer.
	//
	// Ask returns when the node answers, when ctx is done, or when req.Timeout has passed,
	// whichever is first. The error indicates whether the request took effect:
	//
	//	nil             the node has answered
	//	ErrNotSent      the request was not sent, and had no effect
	//	*ServerError    the node refused the request, which had no effect
	//	other errors    unknown: the request may take effect, even later
	//
	// If the request has timed out, the error matches [ErrNoAnswer]. If ctx is done, the error
	// matches the context's error.
	//
	// Ask is safe for concurrent use. It resends a request only if doing so is harmless.
	Ask(ctx context.Context, req Request) (Answer, error)
}

// Bounded is implemented by a Pool that can guarantee that Ask returns in time, that is, when its
// context is done or its timeout has passed. If such a Pool is a Locker's only node, the Locker
// calls Ask in the caller's goroutine. Otherwise, the Locker starts a goroutine for the call, which
// is slower but keeps a hung driver from blocking the caller. The conformance tests of package
// pooltest check the guarantee.
type Bounded interface {
	Pool

	// Bounded reports whether Ask always returns when its context is done or its timeout has
	// passed, even if the node hangs.
	Bounded() bool
}

// Identified is implemented by a Pool that can identify its node. Two Pools with equal IDs (==)
// represent the same node. A Locker rejects a list of Pools that contains the same node twice,
// since this node would count twice towards the majority that a lock needs.
type Identified interface {
	Pool

	// ID returns a comparable value that identifies the node.
	ID() any
}

// An Op is the operation of a [Request]. The zero value is invalid.
type Op uint8

const (
	// Acquire creates the lock's key if the key does not exist. The new key holds Request.Value and
	// expires after Request.Expiry. The answer is Yes if the request set the key. The answer is
	// Other if the key existed, even if the key already held Value.
	//
	// If the connection breaks before the reply arrives, Ask sends the request again. The answer is
	// still Yes if the first attempt set the key. If Request.Reused is set, Ask returns an error in
	// that case, because another request may have set the key to the same Value.
	Acquire Op = 1 + iota
	// Extend sets the key's time to live to Expiry if the key holds Value.
	Extend
	// Release deletes the key if the key holds Value.
	Release
	// Check reports whether the key holds Value. It changes nothing.
	Check
)

// String returns the name of the operation in lower case.
func (op Op) String() string {
	switch op {
	case Acquire:
		return "acquire"
	case Extend:
		return "extend"
	case Release:
		return "release"
	case Check:
		return "check"
	}
	return fmt.Sprintf("Op(%d)", uint8(op))
}

// A Request is a request to one node, about one lock.
type Request struct {
	Op    Op
	Name  string // the name of the lock, which is the name of the key
	Value string // a random value that identifies the client

	// Expiry is the time to live that an Acquire or Extend sets. It must be at least a millisecond,
	// and is rounded down to whole milliseconds.
	Expiry time.Duration

	// Timeout is the longest time to wait for the answer. If it is 0, only the context limits the
	// time. Because the timeout is not part of the context, a driver can set a deadline on its
	// connection instead of starting a timer. The caller can also tell from the error whether the
	// node was too slow or the call was cancelled.
	Timeout time.Duration

	// Detour means that an earlier request is unanswered, so its connection may be dead: see
	// [Detourer].
	Detour bool

	// FirstSent, if not zero, is when an unanswered copy of this request was sent. That copy may have
	// set the key, so an Acquire that finds Value in the key uses [Request.AnswerSentTwice].
	FirstSent time.Time

	// Reused means that other requests might use the same Value. An Acquire that finds Value in the
	// key then cannot tell which request wrote it. When a Release with Reused is sent, several
	// Acquires with the same Value might still be in progress.
	Reused bool

	// Explain makes an Acquire report the value and the time to live of an existing key. If this
	// key is not a string, the Acquire returns the server's error. With Explain, a Redis server
	// runs a script instead of a plain SET.
	Explain bool

	// Wait adds the client to the wait queue of the lock if an Acquire fails because the key
	// exists. Waited, the time that the client has spent waiting so far, determines the client's
	// place in the queue. Wait implies Explain. Not every node has a wait queue: see Answer.Place.
	//
	// A Release with HandOver hands the lock to a client in the queue. The node stores this client's
	// value in the key, with [Reservation] as the time to live. To keep the lock, the client must
	// repeat its Acquire before the key expires.
	//
	// The queue expires if no waiting client sends a request for about the duration [QueueTTL].
	Wait   bool
	Waited time.Duration

	// PollsWithin, if it is at least a millisecond, announces that a polling client will repeat its
	// Acquire within this time if its place is 1. A Release with HandOver then reserves the lock for
	// the client until that time. It applies only with Wait and Again, and counts as a second at most.
	PollsWithin time.Duration

	// Again is set if an earlier request might have added the client to the wait queue. If this
	// field is set, an Acquire reports the client's place, and a Release removes the client from
	// the queue.
	Again bool

	// Inbox names the Pub/Sub channel on which the node notifies this client. It must not contain
	// spaces. The Listens field is true if the client is subscribed to the channel: see [Listener].
	// If Listens is false, the client polls.
	Inbox   string
	Listens bool

	// TestInbox makes an Acquire with Listens publish an empty message if it finds the lock taken.
	// The answer has NotSubscribed unless the node may publish, and counts a receiver.
	TestInbox bool

	// HandOver makes a Release hand the lock to the first client in the wait queue that listens, and
	// notify this client. If the Next field names a client that still listens, that client receives
	// the lock instead: see Answer.Next. A client that polls receives the lock only if it is the
	// first in the queue, and has set PollsWithin. Without a receiver, the node deletes the key.
	//
	// If the first client polls, has waited for the duration [Overdue], and then fails to announce
	// its polls, it counts as dead. The node then removes all polling clients from the queue. Each
	// live client regains its place with its next Acquire.
	HandOver bool
	Next     string

	// RollCall makes a Release that hands over the lock also notify all other clients that listen,
	// and remove them from the queue. A frozen client does not join the queue again.
	RollCall bool

	// RetainAs, if not empty, makes a Release keep the key until RetainUntil instead of deleting
	// it. Until then, no client can acquire the lock. The node changes the key's value to RetainAs,
	// so that a delayed Extend or Release with the old value has no effect. Repeating the Release
	// does not postpone the key's expiry. HandOver and Next have no effect on a Release with
	// RetainAs.
	//
	// If the Release shortens the key's time to live, the node notifies the first subscribed client
	// in the queue, so that the client can retry sooner. If less than a millisecond is left until
	// RetainUntil when the request is sent, RetainAs is ignored and the lock is released as usual.
	// See also Answer.Retained.
	RetainAs    string
	RetainUntil time.Time

	// ReportNext asks the node to identify the next waiting client in Answer.Next. It applies only
	// to a successful Acquire that has Wait set.
	ReportNext bool

	// Fenced makes a successful Acquire return a fencing token in Answer.Fence. The token is
	// greater than all earlier tokens that the node has issued for Name. If the node cannot issue
	// tokens, the Acquire fails.
	//
	// Tokens keep rising even if the node loses its data, because the node derives them from its
	// clock. That works as long as clients request at most a million tokens per second on average.
	// The script fence.lua describes the algorithm.
	Fenced bool

	// Fence is a lower limit for fencing tokens. After a successful Acquire or Extend, the node
	// issues only tokens that are greater than Fence. If the node cannot guarantee this limit, an
	// Acquire fails, while an Extend succeeds with Answer.Fence set to 0. A Fence of 0 has no
	// effect.
	Fence uint64

	// Guard enables the restart guard, which stops a node from granting locks soon after it may
	// have lost data. An Acquire fails with [ErrQuarantined] until the node has run for this
	// duration without losing data. The node starts to measure the duration when it receives the
	// first request with a Guard. The measurement starts again when the node restarts, is promoted
	// from replica to master, or loses data.
	//
	// The restart guard refuses the Acquire even if a Release has handed the lock to this client.
	// If another client holds the lock, Ask answers Other and does not return ErrQuarantined. If
	// the node cannot tell whether it has kept its data, the Acquire fails. If the Acquire
	// succeeds, the node sets Answer.Guarded. Guard is rounded down to whole milliseconds. A Guard
	// of 0 has no effect.
	Guard time.Duration
}

// maxFence is the greatest fencing token that a request may contain. Lua numbers are exact up to
// 1<<53. Tokens are based on the Unix time in microseconds, which reaches that number in the year
// 2255.
const maxFence = 1<<53 - 1<<11

// PrepareRetain sets Expiry to the time left until RetainUntil, rounded up to whole milliseconds.
// If less than a millisecond is left, PrepareRetain clears RetainAs instead. It does nothing for a
// request without RetainAs.
//
// Call PrepareRetain before each attempt to send a request with RetainAs. Otherwise, a repeated
// request would keep the key beyond RetainUntil.
func (req *Request) PrepareRetain() {
	if req.RetainAs == "" {
		return
	}
	left := min(time.Until(req.RetainUntil), math.MaxInt64-time.Millisecond) // leaves room for rounding up
	if left < time.Millisecond {
		req.RetainAs = ""
		return
	}
	req.Expiry = (left + time.Millisecond - 1).Truncate(time.Millisecond)
}

// ErrQuarantined is returned by Ask, possibly wrapped, if the restart guard refuses an Acquire. The
// node may have lost locks that have not expired yet: see Request.Guard.
var ErrQuarantined = errors.New("the restart guard allows no new locks on this server, since it may have lost locks")

// Quarantined returns an error that matches [ErrQuarantined]. The argument is the time until the
// restart guard allows new locks. The error is a [*ServerError].
func Quarantined(left time.Duration) error {
	unit := time.Millisecond
	if left > 10*time.Second {
		unit = time.Second
	}
	left = (left + unit - 1).Truncate(unit) // round up
	return &ServerError{Message: fmt.Sprintf("QUARANTINE the restart guard allows no new locks on this server for another %v", left), Err: ErrQuarantined}
}

// quarantined converts the restart guard's error reply into a [Quarantined] error. It returns any
// other error unchanged.
func quarantined(err error) error {
	var reply *ServerError
	var left int64 // in milliseconds
	if !errors.As(err, &reply) {
		return err
	}
	if _, other := fmt.Sscanf(reply.Message, "QUARANTINE no lock is granted for another %d ms", &left); other != nil {
		return err
	}
	return Quarantined(time.Duration(left) * time.Millisecond)
}

const (
	// Reservation is how long a lock stays reserved for the client that it was handed to.
	Reservation = 300 * time.Millisecond

	// Overdue is how long a polling client waits before it sets Request.PollsWithin. Until then, other
	// clients can overtake it.
	Overdue = 250 * time.Millisecond

	// QueueTTL is the longest time to live of a wait queue. Each request of a waiting client resets
	// the queue's expiry.
	QueueTTL = 90 * time.Second
)

// A Listener is a Pool that can notify clients that wait for a lock.
type Listener interface {
	Pool

	// Listen subscribes to the channel named by inbox, which no other client uses. It calls the up
	// callback once the subscription is active. After that, it passes a waiting client's Value to
	// the handed callback whenever that client should repeat its Acquire, usually because the node
	// has handed over the lock.
	//
	// The callbacks run one at a time, and never after Listen has returned.
	//
	// Listen blocks until ctx is done or the subscription breaks, and returns the reason. The error
	// matches [ErrNoNotifications] if the failure is permanent, so there is no point in calling
	// Listen again.
	Listen(ctx context.Context, inbox string, up func(), handed func(value string)) error
}

// ErrNoNotifications is returned by Listen, possibly wrapped, if the node cannot send messages or
// does not let this client receive them.
var ErrNoNotifications = errors.New("this server does not notify waiting clients")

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
	State State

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
	// found the key of its first attempt.
	Owner string

	// Retained means that a Release with RetainAs has kept the key instead of deleting it. A Pool
	// that does not support RetainAs deletes the key and leaves Retained false.
	Retained bool

	// NotSubscribed means that the node found no subscriber for the Inbox of an Acquire, even
	// though Request.Listens was true. The client must poll until it has subscribed again.
	NotSubscribed bool

	// Next identifies the first client in the wait queue after a successful Acquire with
	// ReportNext. It can be used as Request.Next in a later Release. It is empty if no client
	// waits.
	Next string

	// Fence is the fencing token that an Acquire with Fenced has received. After an Extend that
	// sets Request.Fence, this field repeats that number if the node guarantees that all future
	// tokens will be greater. In all other cases, it is 0.
	Fence uint64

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
}

// ErrNoAnswer is returned by Ask, possibly wrapped, if the node has not answered within the
// request's Timeout.
var ErrNoAnswer = errors.New("no answer")

// NoAnswer returns the error of a request that has timed out. The error matches [ErrNoAnswer], but
// not [context.DeadlineExceeded], since the caller's context might still be active.
func NoAnswer(timeout time.Duration) error {
	return fmt.Errorf("%w within %v", ErrNoAnswer, timeout)
}

// ErrNotSent is returned by Ask, possibly wrapped, if the request was not sent, for example because
// the server refused the connection.
var ErrNotSent = errors.New("nothing was sent")

// NotSent wraps err so that it also matches [ErrNotSent]. It does not change the text of err.
func NotSent(err error) error { return &notSent{err} }

type notSent struct{ err error }

func (e *notSent) Error() string        { return e.err.Error() }
func (e *notSent) Unwrap() error        { return e.err }
func (e *notSent) Is(target error) bool { return target == ErrNotSent }

// A ServerError is an error reply from the server. The request had no effect.
type ServerError struct {
	Message string // for example "WRONGTYPE Operation against a key holding …"
	Err     error  // the error of the client library, or nil
}

// Error returns Message.
func (e *ServerError) Error() string { return e.Message }

// Unwrap returns Err.
func (e *ServerError) Unwrap() error { return e.Err }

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
	const rounding = time.Millisecond
	switch since := ttl >= req.Expiry.Truncate(time.Millisecond)-2*elapsed-rounding; {
	case !since, ttl == NoExpiry: // the key predates the first attempt, so another client uses the same value
		return Answer{State: Other, TTL: ttl, Owner: req.Value}, nil
	case req.Reused:
		return Answer{}, errReused
	}
	return Answer{State: Yes, Owner: req.Value}, nil
}

var errReused = errors.New("the key holds this value, but the reply was lost, and another client may use the same value")

// Validate returns an error if the request is invalid. The error matches [ErrNotSent]. For an
// invalid request, Ask returns the same error as Validate.
func (req Request) Validate() error {
	var problem string
	switch {
	case req.Op == Acquire && req.Guard != 0 && req.Guard < time.Millisecond:
		problem = fmt.Sprintf("the guard %v is under a millisecond", req.Guard)
	case req.Op < Acquire || req.Op > Check:
		problem = "invalid operation"
	case req.Value == "":
		problem = "the value is empty"
	case (req.Op == Acquire || req.Op == Extend) && req.Expiry < time.Millisecond:
		problem = fmt.Sprintf("the expiry %v is under a millisecond", req.Expiry)
	case req.RetainAs != "" && req.Op != Release:
		problem = "only a release can retain the key"
	case req.RetainAs != "" && req.RetainUntil.IsZero():
		problem = "RetainAs requires RetainUntil"
	case req.RetainAs != "" && req.RetainAs == req.Value:
		problem = "RetainAs must differ from Value"
	case req.helpers()&withCounter != 0 && !CanFence(req.Name):
		problem = fmt.Sprintf("a lock named %.100q cannot have a fencing token", req.Name)
	case req.helpers()&withCounter != 0 && req.Fence > maxFence:
		problem = fmt.Sprintf("%d is greater than any fencing token", req.Fence)
	default:
		return nil
	}
	return NotSent(fmt.Errorf("pool: %v: %s", req.Op, problem))
}
