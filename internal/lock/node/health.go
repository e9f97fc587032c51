package node

import (
	"errors"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/pool"
)

// refusedWith reports whether err is an error reply that contains the given text. The reply is converted to lower case
// first, so the text must be in lower case.
func refusedWith(err error, text string) bool {
	var refusal *pool.ServerError
	return errors.As(err, &refusal) && strings.Contains(strings.ToLower(refusal.Message), text)
}

// ErrNoVote indicates that a node's vote does not count. Such a node has served a request, but does not support a
// feature that the request requires, such as a fencing token.
var ErrNoVote = errors.New("the vote of this server does not count")

// A health value records whether a node works, and which state was last reported.
type health struct {
	failing atomic.Bool // err is not nil; written under mu

	mu        sync.Mutex
	err       error   // the latest error of the node; nil if it works; guarded by mu
	op        pool.Op // the operation that has led to err; guarded by mu
	reported  bool    // the last report was a failure; guarded by mu
	reporting bool    // a goroutine is reporting a change, and will also report later ones; guarded by mu
}

// Observe records the result of op. The error is nil if the node served the request. The report callback receives the
// error when the node begins to fail, and nil when the node recovers. Each change is reported once, and calls of the
// callback never overlap.
//
// A node that refuses one operation and serves another is still failing. A node that temporarily refused all
// operations, however, counts as recovered as soon as it serves one.
func (n *Node) Observe(op pool.Op, err error, report func(err error)) {
	h := &n.health
	if err == nil && !h.failing.Load() {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if err == nil && h.op != op && (request.Refused(h.err) && !busy(h.err) || errors.Is(h.err, ErrNoVote)) {
		return
	}
	h.err, h.op = err, op
	h.failing.Store(err != nil)
	if h.reporting {
		return
	}
	h.reporting = true
	defer func() { h.reporting = false }() // even if the callback panics
	for h.reported != (h.err != nil) {
		h.reported = h.err != nil
		h.unlocked(report, h.err)
	}
}

// unlocked runs the callback with mu unlocked. The caller holds mu.
func (h *health) unlocked(report func(error), err error) {
	h.mu.Unlock()
	defer h.mu.Lock()
	report(err)
}

// busy reports whether err shows that the server temporarily refuses all operations, because it is loading its data or
// running a long script.
func busy(err error) bool {
	return refusedWith(err, "loading") || refusedWith(err, "busy ")
}

// Failure returns the latest error that Observe has recorded, or nil if the node works.
func (n *Node) Failure() error {
	h := &n.health
	if !h.failing.Load() {
		return nil
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.err
}
