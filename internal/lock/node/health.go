package node

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/redlatch/redlatch/pool"
)

// Unanswered reports whether err means that a node has not answered in time. It returns false for error replies and
// broken connections.
func Unanswered(err error) bool {
	if err == nil {
		return false
	}
	var network net.Error
	return errors.Is(err, pool.ErrNoAnswer) ||
		errors.Is(err, context.DeadlineExceeded) ||
		errors.As(err, &network) && network.Timeout()
}

// Refused reports whether the server has replied with an error.
func Refused(err error) bool {
	if err == nil {
		return false
	}
	var refusal *pool.ServerError
	return errors.As(err, &refusal)
}

// refusedWith reports whether err is an error reply that contains the given text. The reply is converted to lower case
// first, so the text must be in lower case.
func refusedWith(err error, text string) bool {
	var refusal *pool.ServerError
	return errors.As(err, &refusal) && strings.Contains(strings.ToLower(refusal.Message), text)
}

// NoEffect reports whether a request that has failed with err certainly had no effect. This is the case if the request
// was not sent, or if the server refuses all such requests. Other error replies prove nothing, because a proxy can
// return an error after the server behind it ran the command.
func NoEffect(err error) bool {
	_, permanent := pool.Remedy(err)
	return permanent || errors.Is(err, pool.ErrNotSent)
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
	if err == nil && h.op != op && (Refused(h.err) && !busy(h.err) || errors.Is(h.err, ErrNoVote)) {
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
