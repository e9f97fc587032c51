package protocol

import (
	"context"
	_ "embed" // for go:embed
	"time"

	"github.com/redlatch/redlatch/internal/driver/role"
)

// A Record describes what a node stores for one lock.
type Record struct {
	Held  bool          // whether the key of the lock exists
	Owner string        // the value of the key, which identifies the client that holds the lock
	TTL   time.Duration // the key's time to live; [NoExpiry] if the key never expires, 0 if unknown

	Waiting int      // the length of the wait queue; if it is empty, that of the queue for the lock's permits
	Queue   []Waiter // the first hundred clients in the queue, in order

	Token   int64 // if Held, the greatest fencing token that the node has issued for the lock; 0 if unknown
	Permits int   // unless Held, how many of the lock's other permits are held

	Readers []string // the values of the readers that have not expired, if Owner is [ReadersMarker]
}

// A Waiter is a client in the wait queue of a lock.
type Waiter struct {
	Value    string
	Waited   time.Duration
	Notified bool // true if the client waits for a notification, false if it polls
}

// maxWaiters is the maximum length of Record.Queue.
const maxWaiters = 100

//go:embed scripts/peek.lua
var peekText string

//go:embed scripts/record.lua
var recordText string

//go:embed scripts/forcerelease.lua
var forceText string

var (
	recordScript = script(role.Repeatable, "4000736070b9eb7fa451cfd6b69f14ef54ae4f22", around(peekText, holdersText, recordText))
	peekScript   = script(role.Repeatable, "d88ab001baa93141a53f0bd882b6075b14aa8d4e", peekText)
	forceScript  = script(role.Repeatable, "c15214bc8b5d139c75ed624677c5f3b476e9a009", replicaText+forceText)
)

// Record returns what the server stores for the lock with the given name. The timeout has the same
// meaning as in a [Request]. If the server denies access to the helper keys, Record reports only the key.
func (r *Redis) Record(ctx context.Context, timeout time.Duration, name string) (Record, error) {
	c := conversation{redis: r, ctx: ctx, start: time.Now(), Request: Request{Timeout: timeout}}
	var reply any
	var err error
	queue := helperKey(name, queueKind)
	if queue != "" {
		reply, err = c.eval(&recordScript, []any{
			"EVALSHA", recordScript.hash, int64(5),
			name, queue, helperKey(name, readersKind), counterKey(name), helperKey(name, permitsKind), int64(maxWaiters),
		})
	}
	if queue == "" || refusesKeys(err) {
		reply, err = c.eval(&peekScript, []any{"EVALSHA", peekScript.hash, int64(1), name})
	}
	if err != nil {
		return Record{}, err
	}
	record, ok := recordOf(reply)
	if !ok {
		return Record{}, malformed("record")
	}
	return record, nil
}

// recordOf converts the reply of record.lua into a Record.
func recordOf(reply any) (Record, bool) {
	elements, _ := reply.([]any)
	if len(elements) < 6 || len(elements)%3 != 0 {
		return Record{}, false
	}
	r := tuple{elements: elements}
	owner, readers, ok := holdersOf(elements[1])
	record := Record{
		Held:    r.number(0) == 1,
		Owner:   owner,
		Readers: readers,
		TTL:     ttlOf(r.number(2)),
		Waiting: int(r.number(3)),
		Token:   tokenOf(r.text(4)),
		Permits: int(r.number(5)),
	}
	for i := 6; i < len(elements); i += 3 {
		value := r.text(i)
		waited := time.Duration(max(r.number(i+1), 0)) * time.Microsecond
		notified := r.number(i+2) == 1
		record.Queue = append(record.Queue, Waiter{Value: value, Waited: waited, Notified: notified})
	}
	if !ok || r.mistyped {
		return Record{}, false
	}
	return record, true
}

// ForceRelease takes a lock away from its owner. The owner notices the loss only when it next tries
// to extend the lock, and might keep working until then. To keep other clients out during that
// time, ForceRelease does not delete the key. It stores the given value in the key, and increases
// the key's time to live by the duration in the last argument. Other clients can acquire the lock
// when the key has expired. To release the lock earlier, send a Release with the new value.
//
// The answer is Yes if the owner held the lock. The TTL of this answer is the time to live that the
// key had before the call. If the TTL is [NoExpiry], or 0 because it is unknown, ForceRelease has
// changed nothing. The timeout has the same meaning as in a [Request].
func (r *Redis) ForceRelease(ctx context.Context, timeout time.Duration, name, owner, value string, longer time.Duration) (Answer, error) {
	c := conversation{redis: r, ctx: ctx, start: time.Now(), Request: Request{Op: Check, Name: name, Timeout: timeout}}
	return c.stateAndTTL(c.eval(&forceScript, []any{"EVALSHA", forceScript.hash, int64(1), name, owner, value, longer.Milliseconds()}))
}
