package node

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/pool"
)

// This file bounds what the calls that have given up on a hung node leave behind.

// manyReleases is the number of pending releases from which an acquire must first show that the node answers.
const manyReleases = 256

// admit returns an error if req must not be sent. Each unanswered acquire leaves a pending release. If the node has many
// of them, admit first sends a request that changes nothing, and deducts its duration from the time that req has.
func (n *Node) admit(ctx context.Context, req *Request) error {
	n.mu.Lock()
	many := len(n.releases) >= manyReleases
	n.mu.Unlock()
	if req.Op != pool.Acquire || !many {
		return nil
	}
	start, check := time.Now(), *req
	check.Request = pool.Request{Op: pool.Check, Name: req.Name, Value: req.Value, Timeout: req.Timeout}
	if _, err := n.send(ctx, &check); err != nil && !Refused(err) {
		return pool.NotSent(err)
	}
	limit := &req.Patience
	if *limit == 0 {
		limit = &req.Timeout
	}
	*limit = max(*limit-time.Since(start), 1)
	return nil
}

// clogged reports whether so many goroutines are stuck in the pool that further requests must wait for an answer.
func (n *Node) clogged() bool {
	if n.bounded {
		return false
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.overdue >= maxOverdue
}
