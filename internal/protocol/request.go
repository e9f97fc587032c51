package protocol

import (
	"fmt"
	"math"
	"time"
)

// An Op is the operation of a [Request]. The zero value is invalid.
type Op uint8

const (
	// Acquire creates the lock's key if the key does not exist. The new key holds Request.Value and
	// expires after Request.Expiry. The answer is Yes if the request set the key. The answer is
	// Other if the key existed, even if the key already held Value. Set Request.Reused if that is
	// possible, because a pool that cannot count its client's retries takes a recent key for its own.
	//
	// If the connection breaks before the reply arrives, Ask sends the request again. The answer is
	// still Yes if the first attempt set the key. If Request.Reused is set, Ask returns an error in
	// that case, because another request may have set the key to the same Value.
	Acquire Op = 1 + iota
	// Extend sets the key's time to live to Expiry if the key holds Value.
	Extend
	// Release deletes the key if the key holds Value.
	Release
	// Check reports whether the key holds Value. Without Request.Lengthen or Request.Leaves, it changes nothing.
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

	// FirstSent, if not zero, is when an unanswered attempt of this request was sent. That attempt may have
	// set the key, so an Acquire that finds Value in the key uses [Request.AnswerSentTwice].
	FirstSent time.Time

	// Detour means that an earlier request is unanswered, so its connection may be dead: see
	// [Detourer].
	Detour bool

	// Reused means that other requests might use the same Value. An Acquire that finds Value in the
	// key then cannot tell which request wrote it. When a Release with Reused is sent, several
	// Acquires with the same Value might still be in progress.
	Reused bool

	// Explain makes an Acquire report the value and the time to live of an existing key. If this
	// key is not a string, the Acquire returns the server's error. With Explain, a Redis server
	// runs a script instead of a plain SET.
	Explain bool

	// CheckMemory makes an Acquire with Guard read the node's memory. A Redis server is nearly full if it uses more than 90 %
	// of its maxmemory, and if its policy is volatile-ttl, volatile-lfu or allkeys-lfu. With any other volatile policy, it must
	// also have fewer than 1,000 keys that expire. If such a server has evicted a key, the Acquire fails with an
	// [*EvictionError]. Otherwise, the answer has NearlyFull. For an Acquire without Guard, see Look.
	//
	// For a Check with Identifies, the answer has NearlyFull if the server uses that much memory, and if its policy evicts the
	// keys that are read least. A node may ignore this field.
	CheckMemory bool

	// Lengthen makes a Check raise the time to live to Expiry, if the key holds Value and would expire
	// sooner. The same applies to the entry of a reader. Answer.TTL is the time to live afterwards. Such
	// a Check creates no key, and shortens none. A node may ignore this field.
	Lengthen bool

	// Identifies makes a Check report who the server is, in Answer.Server. The request must not have Leaves or
	// Permits. A node that ignores Look may ignore this field.
	Identifies bool

	// Leaves makes a Check remove the client from the wait queue of the lock. The field Inbox applies.
	// Unlike a Release with Again, such a Check never deletes the key, so the holder of the lock can
	// send it. It notifies no client. The request must not have Lengthen, AsReader or Permits. A node
	// may ignore this field.
	Leaves bool

	// Wait adds the client to the wait queue of the lock if an Acquire fails because the key
	// exists. Waited, the time that the client has spent waiting so far, determines the client's
	// place in the queue. Wait implies Explain. Not every node has a wait queue: see Answer.Place.
	//
	// The node orders the queue by its own time minus Waited. A client may state more than it has
	// waited. If Waited is negative, the client stands behind all clients that begin to wait within
	// the duration -Waited. Its wait counts from the end of that duration, also for [Overdue], and a
	// [Waiter] reports 0 until then. Waited does not move a client that is in the queue already,
	// except that a client of a plain lock joins again when it starts or stops listening.
	//
	// A Release with HandOver hands the lock to a client in the queue. The node stores this client's
	// value in the key, with [Reservation] as the time to live. To keep the lock, the client must
	// repeat its Acquire before the key expires.
	//
	// The queue expires if no waiting client sends a request for about the duration [QueueTTL].
	Wait   bool
	Waited time.Duration

	// OwnKey makes an Acquire with Wait succeed only if the key already holds Value. Otherwise, the
	// answer is Other with the place [Joined], although the client does not join the queue.
	OwnKey bool

	// Again is set if an earlier request might have added the client to the wait queue. If this
	// field is set, an Acquire reports the client's place, and a Release removes the client from
	// the queue. If the client is not there, the Release also looks for Value among the first 16
	// clients, because another process may have waited with it.
	Again bool

	// PollsWithin, if it is at least a millisecond, announces that a polling client will repeat its
	// Acquire within this time if its place is 1. A Release with HandOver then reserves the lock for
	// the client until that time. It applies only with Wait and Again, and counts as a second at most.
	PollsWithin time.Duration

	// Booking, unless it is 0, is a number that identifies the request, and that no other client can
	// guess. It makes an Acquire with Wait and Listens book the lock for the duration BookedFor, if
	// the client is first in the queue. BookedFor is rounded down to whole milliseconds. A request
	// that is delayed by more than BookedFor need not book.
	//
	// If the present holder sends a Release with HandOver and any Booking within that time, and the
	// waiting client is still first and subscribed, the node sets the key as the Acquire would have
	// done. It then sends a [Handoff] with the number of the Acquire, and never takes that grant
	// back. Such a Release also sends a Handoff with its own number to the client that is first
	// afterwards.
	//
	// With Again and any Booking, a Release or a successful Acquire deletes the booking of its own
	// client. A request without BookedFor may repeat an earlier number for that purpose.
	//
	// The values of both clients must be unique. A node may ignore these fields. It must ignore them
	// for a reader, and in an Acquire with Fenced, Fence or Guard.
	Booking   uint64
	BookedFor time.Duration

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

	// RollCall makes a Release that hands over the lock also notify all other clients that listen,
	// and remove them from the queue. A frozen client does not join the queue again.
	RollCall bool

	// Defers makes an Acquire with Wait leave a free lock to the first client in the wait queue, if that
	// is another client and listens. The node then reserves the lock for that client, notifies
	// it, and answers Other. A node may ignore this field.
	Defers bool

	// ReportNext asks the node to identify the next waiting client in Answer.Next. It applies only
	// to a successful Acquire that has Wait set.
	ReportNext bool

	// AsReader makes the client one of any number of readers. Value must end with [ReaderSuffix]. The
	// lock's key holds [ReadersMarker] until the last reader has released the lock or has expired.
	// The answer is Yes only if the node has an unexpired entry for this reader. Without the entry,
	// an Extend or a Check answers Absent, unless a writer holds the lock.
	//
	// An Acquire fails if a live writer in the wait queue has waited for longer than Waited, even
	// without Wait. Answer.Next is then the value of that writer. A successful Acquire reserves entries
	// for the readers that are next in line, and notifies them. Guard also applies beside other readers.
	// An Acquire never shortens an entry that exists.
	//
	// A node may ignore this field in all requests, and then grants the lock to one reader at a time.
	AsReader bool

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

	// CounterTTL lets the node delete its counter of fencing tokens sooner than [MaxCounterTTL] after
	// a request with Fenced or Fence. The node keeps the counter until its clock is past the counter's
	// token by this duration. It also keeps the counter for Expiry, and as long as earlier requests
	// have asked for, but never for longer than MaxCounterTTL. A node may ignore this field.
	// CounterTTL is rounded down to whole milliseconds. A CounterTTL of 0 has no effect.
	CounterTTL time.Duration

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

	// Look, unless it is empty, makes an Acquire report who the server is, in Answer.Server. It is either
	// [AnyServer], or a "-" followed by the servers that may grant the lock, each after a space. A server
	// that Look does not list also reports its Answer.Origin. Unless Look is AnyServer, such a server
	// should change nothing, and then leaves Answer.State 0.
	//
	// With AnyServer, the server also checks its memory, as for CheckMemory. So does a listed server S if the word "S=?"
	// follows the list: see [MemoryUnknown].
	//
	// A node may ignore this field, and then serves the Acquire as usual. Its Lockers cannot notice that
	// it has restarted. An Acquire with Guard must not have Look.
	Look string

	// Permits makes a Check use the wait queue of the lock's permits instead of the lock's key. The
	// fields Waited, Inbox, Listens and TestInbox apply. The answer is Yes, and has the field Permits.
	// A node without such a queue answers like for any other Check.
	Permits *PermitRequest

	// Pass makes a Release with HandOver also use the wait queue of the permits. The field Inbox applies.
	// The request must not have RetainAs, Booking or AsReader. A node may ignore Pass, and must do so
	// unless Name is the [PermitKey] of its permit. Answer.Permits is then nil.
	Pass *Pass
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

const (
	// Reservation is how long a lock stays reserved for the client that it was handed to.
	Reservation = 300 * time.Millisecond

	// Overdue is how long a polling client waits before it sets Request.PollsWithin. Until then, other
	// clients can go ahead of it.
	Overdue = 250 * time.Millisecond

	// QueueTTL is the longest time to live of a wait queue. Each request of a waiting client resets
	// the queue's expiry.
	QueueTTL = 90 * time.Second

	// MaxCounterTTL is how long a node keeps a counter of fencing tokens, unless Request.CounterTTL is set.
	MaxCounterTTL = 24 * time.Hour
)

// Validate returns an error if the request is invalid. The error matches [ErrNotSent]. For an
// invalid request, Ask returns the same error as Validate.
func (req Request) Validate() error { return req.validate() }

func (req *Request) validate() error {
	var problem string
	switch {
	case req.Op == Acquire && req.Guard != 0 && req.Guard < time.Millisecond:
		problem = fmt.Sprintf("the guard %v is under a millisecond", req.Guard)
	case req.looks() && req.Guard != 0:
		problem = "Look and Guard exclude each other"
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
	case req.Permits != nil && (req.Op != Check || !req.Permits.valid()):
		problem = "invalid request for permits"
	case req.Leaves && (req.Op != Check || req.Lengthen || req.AsReader || req.Permits != nil):
		problem = "only a plain check can have Leaves"
	case req.Identifies && (req.Op != Check || req.Leaves || req.Permits != nil):
		problem = "only a check of the key can have Identifies"
	case req.Pass != nil && !req.validPass():
		problem = "invalid release of a permit"
	case req.AsReader && !req.validForReader():
		problem = "invalid request of a reader"
	case req.helpers()&withCounter != 0 && !CanFence(req.Name):
		problem = fmt.Sprintf("a lock named %.100q cannot have a fencing token", req.Name)
	case req.helpers()&withCounter != 0 && req.Fence > maxFence:
		problem = fmt.Sprintf("%d is greater than any fencing token", req.Fence)
	case req.CounterTTL != 0 && (req.CounterTTL < time.Millisecond || req.CounterTTL > MaxCounterTTL):
		problem = fmt.Sprintf("the CounterTTL %v is not between 1ms and %v", req.CounterTTL, MaxCounterTTL)
	default:
		return nil
	}
	return NotSent(fmt.Errorf("pool: %v: %s", req.Op, problem))
}
