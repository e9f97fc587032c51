// Package survey asks all servers about the locks of any client, and derives the state of a lock from their answers.
//
// Invariant: a lock counts as held or free only if a quorum of the servers says the same.
package survey

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/quorum"
)

// A Reply is the answer of one node, or the reason why the node has not answered.
type Reply[T any] struct {
	Value T
	Err   error
}

// A Survey is a request to all nodes.
type Survey[T any] struct {
	Nodes int
	Rule  quorum.Rule

	// Request asks one node. Its context is cancelled when Run returns.
	Request func(ctx context.Context, node int) (T, error)

	// Decided reports whether no further reply is needed. In its argument, each silent node has an error.
	Decided func([]Reply[T]) bool

	// Patience is how long to wait for a node that the quorum needs. If it is 0, Request must limit the time.
	Patience time.Duration

	// Spare converts the elapsed time to a new limit once the survey is decided, or too many nodes have failed. If Spare
	// is nil, Run then returns at once.
	Spare func(elapsed time.Duration) time.Duration
}

// Run asks all nodes at the same time, and returns their replies in the order of the nodes.
func (s Survey[T]) Run(ctx context.Context) []Reply[T] {
	type result struct {
		node int
		Reply[T]
	}
	start, limit := time.Now(), s.Patience
	asking, cancel := context.WithCancel(ctx)
	defer cancel()
	var timeout <-chan time.Time
	if limit > 0 {
		timeout = time.After(limit)
	}
	replies, results := make([]Reply[T], s.Nodes), make(chan result, s.Nodes)
	for i := range replies {
		replies[i].Err = pool.ErrNoAnswer
		go func() {
			value, err := s.Request(asking, i)
			late := s.Patience > 0 && time.Since(start) >= s.Patience
			if err == nil || !late && asking.Err() == nil { // else the node counts as silent
				results <- result{i, Reply[T]{value, err}}
			}
		}()
	}
	var votes quorum.Votes
	for silent, needed := quorum.First(s.Nodes), true; silent != 0; {
		var reason error
		select {
		case r := <-results:
			replies[r.node], silent = r.Reply, silent&^quorum.Set(0).With(r.node)
			votes.Cast(r.node, r.Err == nil)
			if silent != 0 && needed && (s.Rule.Judge(votes) == quorum.Lost || s.Decided(replies)) {
				if s.Spare == nil {
					return replies
				}
				if spare := s.Spare(time.Since(start)); limit == 0 || spare < limit {
					limit, timeout = spare, time.After(spare-time.Since(start))
				}
				needed = false
			}
			continue
		case <-timeout:
			reason = pool.NoAnswer(limit)
		case <-ctx.Done():
			reason = ctx.Err()
		}
		for _, i := range silent.Nodes() {
			replies[i].Err = reason
		}
		break
	}
	return replies
}

// Agree reports whether a quorum of the nodes has sent an answer that the function accepts.
func Agree[T any](rule quorum.Rule, replies []Reply[T], accepts func(T) bool) bool {
	var votes quorum.Votes
	for i, r := range replies {
		votes.Cast(i, r.Err == nil && accepts(r.Value))
	}
	return rule.Judge(votes) == quorum.Won
}
