package renewer

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/internal/lock/machine"
)

// A Lease is the lock that a [Renewal] keeps alive. The Lease sends the requests, words the errors and calls the hooks.
// The Renewal holds its mutex while it calls Term and Lost, which must not block.
type Lease interface {
	// Term returns the period in which the lock is valid.
	Term() Term

	// Limits returns the time limits for a request that begins now.
	Limits() Limits

	// Extend asks the nodes to extend the lock, and returns the new end of its validity, which counts from start. If
	// Extend succeeds, it has called [Renewal.Renewed].
	Extend(ctx context.Context, start time.Time, patience time.Duration) (machine.Deadline, error)

	// Late returns the warning for a request that has waited for the given time: for the nodes if the request was sent,
	// and otherwise at the [Gate].
	Late(ctx context.Context, sent bool, after time.Duration) error

	// Report passes the result of a request, or a warning, to the hooks.
	Report(ctx context.Context, start time.Time, until machine.Deadline, err error)

	// Lost receives the reasons why the lock is lost, and returns the error for the caller. It is called at most once.
	Lost(reasons ...error) error
}

// A Term is the period in which a lock is valid.
type Term struct {
	Since  time.Time // when the latest successful request was sent
	Until  machine.Deadline
	Expiry time.Duration // the lock is renewed after a third of this time
	Grace  time.Duration // how long before Until the lock counts as lost

	// Partial means that a node has not granted the lock, and that the lock has not been extended since.
	Partial bool
}

// Limits contains the time limits for one request.
type Limits struct {
	Timeout     time.Duration // the node timeout
	Patience    time.Duration // how long to wait for a node that the quorum needs; 0 if Timeout is a hard limit
	Overlapping time.Duration // the Patience while an earlier request is running; 0 if requests must not overlap
	Warning     time.Duration // the longest time without an answer before the hooks receive a warning
}
