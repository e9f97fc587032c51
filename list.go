package redlatch

import (
	"context"
	"iter"
	"slices"
	"strings"

	"github.com/redlatch/redlatch/internal/display"
	"github.com/redlatch/redlatch/internal/message"
	"github.com/redlatch/redlatch/internal/owner"
	"github.com/redlatch/redlatch/internal/survey"
)

// List yields the [Status] of each lock whose name begins with prefix, sorted by name. The prefix is text, not a
// pattern. List leaves out free locks and helper keys. Each held permit of WithPermits appears as a lock of its own,
// under the name of its key, whose braces also contain the text of [WithPrefix]. The entry of permit 0 counts the
// clients that wait for any permit.
//
// List cannot tell the locks of other libraries from other data. It reports every string key with the prefix as held,
// but with an empty Owner. Unlike [Locker.Status], it reports a reservation for a waiting client as held, with a TTL of
// at most 300 ms. A lock that changes hands during the call can be missing, or be reported as undecided. During a move
// between servers, the attempt of a waiting client can also make a held lock appear undecided. Call Locker.Status for it.
//
// List reports the same Owner as Locker.Status, unless the value has a stored format before 5 (see docs/upgrading.md). A
// secret can look like such a value, so List then reports only a process ("HOST/PID"), an address or a short name.
//
// List scans all keys of each master before it yields the first lock, so its cost grows with the size of the database.
// The Redis user needs the permission +scan, and the right to all keys with the prefix. The servers must accept scripts
// that declare no key. These limits apply:
//
//   - If a hook or a wrapper of the client adds a prefix to keys, List removes that prefix from the names. If it changes
//     keys in another way, List returns [ErrConfig].
//   - Behind a proxy or a wrapper that spreads keys over several servers, List fails, or sees only one of them.
//   - A Redis Cluster counts as one failed server if any master with slots does not answer. The locks of a moving slot
//     can be missing. So does a Ring of go-redis that has given up a server.
//   - On a cluster or a Ring, the scans use the client of each server, and can bypass the hooks of the outer client.
//   - List returns ErrConfig if the client knows only one server of a cluster.
//
// An error ends the sequence. It matches [ErrNoQuorum], [ErrClosed], [ErrConfig], or the error of ctx. A nil ctx means
// context.Background.
func (l *Locker) List(ctx context.Context, prefix string) iter.Seq2[Status, error] {
	prefix = strings.Clone(prefix)
	return func(yield func(Status, error) bool) {
		ctx, cancel := l.untilClosed(ctx)
		defer cancel()
		m := l.probe(prefix)
		found, reasons := m.scan(ctx, prefix)
		for _, status := range found {
			if reasons = m.readable(ctx); reasons != nil {
				break
			}
			if !yield(status, nil) {
				return
			}
		}
		if reasons != nil {
			yield(Status{State: StateUnknown}, &listError{prefix, failure{reasons: reasons}})
		}
	}
}

// A listError is the error of [Locker.List].
type listError struct {
	prefix string
	failure
}

func (e *listError) Error() string { return e.Word(message.Style{}) }

// Word implements [message.Wording].
func (e *listError) Word(s message.Style) string {
	return "redlatch: listing the locks with the prefix " + display.Quoted(e.prefix) + ": " + e.text(s)
}

// scan returns the sorted result of [Locker.List], or the reasons why it has failed.
func (m *Mutex) scan(ctx context.Context, prefix string) ([]Status, []error) {
	if reasons := m.readable(ctx); reasons != nil {
		return nil, reasons
	}
	nodes, reader := &m.locker.nodes, m.reader()
	replies := survey.Survey[survey.Scan]{
		Nodes: len(nodes.All), Rule: nodes.Rule, Responds: m.responds,
		Request: func(ctx context.Context, i int) (survey.Scan, error) {
			return reader.Scan(ctx, nodes.All[i], m.prefix+prefix)
		},
		Decided: func(replies []survey.Reply[survey.Scan]) bool { return survey.Settled(nodes.Rule, replies) },
	}.Run(ctx)
	if !survey.Scanned(nodes.Rule, replies) || ctx.Err() != nil {
		return nil, unanswered(ctx, m, replies)
	}
	var found []Status
	for key, lock := range survey.Locks(nodes.Rule, replies) {
		status := statusOf(strings.TrimPrefix(key, m.prefix), lock)
		if owner.InListing(lock.Value) == owner.Hidden {
			status.Owner = ""
		}
		found = append(found, status)
	}
	slices.SortFunc(found, func(a, b Status) int { return strings.Compare(a.Name, b.Name) })
	return found, nil
}
