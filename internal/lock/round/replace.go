package round

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/internal/lock/ledger"
	"github.com/redlatch/redlatch/internal/lock/node"
	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/internal/protocol"
)

// replace sends the try q to node i, for which the key with the value [request.Spec.Replaces] counts as free. The node first
// gives that key the value of q. If it deleted the key instead, a standby of the finished job could acquire the lock.
//
// Exclusion: the first step is no vote. The acquire finds the key like that of an attempt whose reply was lost, so the pause, the
// restart guard and the fencing token apply as usual.
func (c *Claim) replace(ctx context.Context, n *node.Node, i int, q *request.Spec, caller node.Caller) (protocol.Answer, error) {
	start := time.Now()
	step := q.Replacement(q.Replaces, start.Add(q.Expiry))
	before := c.update(i, func(l ledger.Ledger) ledger.Ledger { return l.Asking(q) })
	a, err := n.Send(ctx, &step, caller)
	c.update(i, func(ledger.Ledger) ledger.Ledger { return before.After(q, a, err) })
	if len(c.Lanes) > 1 { // on an only node, no client holds the lock without a grant
		c.Lanes[i].recordReplacement(c.Value, a, err)
	}
	if err != nil {
		return a, err
	}

	step = q.AfterReplacement(start, a.Retained)
	return c.sendAndRecord(ctx, n, i, &step, caller)
}

// A replacement is the first step of [Claim.replace] on one node. It can set the key although the restart guard forbids a vote.
type replacement struct {
	value string // of the try; empty if the step has had no effect, or the node has granted the lock since
	looms bool   // the step can still arrive, even after a grant
}

// recordReplacement records the result of the first step of a try with the given value.
func (l *lane) recordReplacement(value string, a protocol.Answer, err error) {
	if request.NoEffect(err) {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.replacement = replacement{value: value, looms: err != nil || a.Resent}
}

// recordGranted records that the node has granted the lock.
func (l *lane) recordGranted() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.replacement.looms {
		l.replacement = replacement{}
	}
}

// hasUnguardedKey reports whether a key with the value may be the result of a replacement alone.
func (l *lane) hasUnguardedKey(value string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.replacement.value == value
}
