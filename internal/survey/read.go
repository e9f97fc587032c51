package survey

import (
	"context"
	"errors"
	"time"

	"github.com/redlatch/redlatch/internal/lock/node"
	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/internal/lock/tasks"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// A Reader reads locks from single nodes.
type Reader struct {
	Limits     request.Limits
	Background *tasks.Group // counts the requests under way
}

// Read returns the entry of a lock. Like a request of the lock, it tries other connections while the node is silent.
// After ctx has ended, the request continues for the node timeout, because a cancellation can cost a connection.
func (r Reader) Read(ctx context.Context, n *node.Node, name string) (protocol.Entry, error) {
	a, err := r.ask(ctx, n, name)
	return protocol.Entry{Name: name, Held: a.State == protocol.Other, Value: a.Owner, TTL: a.TTL, Waiting: a.Place, Readers: protocol.ReaderIDs(a.Next)}, err
}

// ask implements Read, and returns the answer of a [reading].
func (r Reader) ask(ctx context.Context, n *node.Node, name string) (protocol.Answer, error) {
	p, ok := n.Pool.(protocol.Reader)
	if !ok {
		return protocol.Answer{}, protocol.ErrNoReader
	}
	return r.check(ctx, n, reading{p}, name)
}

// Holder returns the fields Owner and TTL for a lock's key, which are zero if there is none. Unlike Read, it also works with the
// pools of redsync.
func (r Reader) Holder(ctx context.Context, n *node.Node, name string) (protocol.Answer, error) {
	a, err := r.ask(ctx, n, name)
	if errors.Is(err, protocol.ErrNoReader) {
		a, err = r.check(ctx, n, n.Pool, name)
	}
	return a, err
}

// check sends a Check to the node through p, with a value that no client has.
func (r Reader) check(ctx context.Context, n *node.Node, p pool.Pool, name string) (protocol.Answer, error) {
	r.Background.Begin()
	defer r.Background.End()
	q := request.Spec{
		Request: protocol.Request{Op: protocol.Check, Name: name, Value: "read"},
		Limits:  r.Limits,
	}
	return n.SendVia(context.WithoutCancel(ctx), p, q, caller{ctx})
}

// firstPageSteps is the number of requests up to the first page of a scan: a read that finds a working connection, a look at
// the client's key prefix, the search for the masters, and the scan itself.
const firstPageSteps = 4

// Scan returns the entries of all locks whose names begin with prefix, by name.
func (r Reader) Scan(ctx context.Context, n *node.Node, prefix string) (map[string]protocol.Entry, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	pages, done := make(chan []protocol.Entry), make(chan error, 1)
	go func() {
		a, err := r.ask(ctx, n, prefix+"redlatch-sample") // finds a working connection
		if err == nil || request.Refused(err) {
			req := protocol.Request{Op: protocol.Check, Name: prefix, Value: "scan", Timeout: r.Limits.QuorumTimeout, Detour: a.Resent}
			err = n.Pool.(protocol.Reader).Scan(ctx, req, func(page []protocol.Entry) {
				select {
				case pages <- page:
				case <-ctx.Done():
				}
			})
		}
		done <- err
	}()
	limit := firstPageSteps * r.Limits.QuorumTimeout // for a pool that ignores timeouts
	for entries := make(map[string]protocol.Entry); ; {
		select {
		case page := <-pages:
			for _, e := range page {
				entries[e.Name] = e
			}
		case err := <-done:
			return entries, err
		case <-time.After(limit):
			return nil, protocol.NoAnswer(limit)
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// reading is a pool that serves each request by a Read, so that package node can repeat it on other connections.
type reading struct{ reader protocol.Reader }

// Ask implements [pool.Pool].
func (r reading) Ask(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
	e, err := r.reader.Read(ctx, req)
	if !e.Held {
		return protocol.Answer{State: protocol.Absent}, err
	}
	return protocol.Answer{State: protocol.Other, Owner: e.Value, TTL: e.TTL, Place: e.Waiting, Next: string(e.Readers)}, err
}

// A caller needs an answer until its context ends.
type caller struct{ ctx context.Context }

func (c caller) Needs() bool          { return c.ctx.Err() == nil }
func (caller) Stray(*node.Node, bool) {} // only an acquire can stray
