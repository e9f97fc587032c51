package round

import (
	"context"
	"slices"
	"sync"

	"github.com/redlatch/redlatch/internal/lock/ledger"
	"github.com/redlatch/redlatch/internal/lock/node"
	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/quorum"
)

// An account contains the ledgers of a Claim. Every request that can leave a key or a queue entry passes through
// [Claim.sendAndRecord], and every release through [Claim.payDebt] or [Claim.postpone].
type account struct {
	mu      sync.Mutex
	ledgers []ledger.Ledger  // one for each node, or nil before the first use; guarded by mu
	only    [1]ledger.Ledger // saves an allocation with a single node

	opened bool // see Claim.open

	strays []stray     // those that have ended before the claim; guarded by mu
	settle func(stray) // nil until the claim has ended; guarded by mu
}

// A stray is an attempt of a hedged acquire that another attempt has overtaken. It can set the key even after the release.
type stray struct {
	node   *node.Node
	ledger ledger.Ledger
}

var _ node.Caller = (*Claim)(nil)

// at returns the ledger of node i. The caller holds c.account.mu, unless no request is under way.
func (c *Claim) at(i int) *ledger.Ledger {
	a := &c.account
	switch {
	case len(c.Lanes) <= 1:
		return &a.only[0]
	case a.ledgers == nil:
		a.ledgers = make([]ledger.Ledger, len(c.Lanes))
	}
	return &a.ledgers[i]
}

// ledger returns a copy of the ledger of node i.
func (c *Claim) ledger(i int) ledger.Ledger {
	c.account.mu.Lock()
	defer c.account.mu.Unlock()
	return *c.at(i)
}

// update replaces the ledger of node i by the result of change, and returns the previous ledger.
func (c *Claim) update(i int, change func(ledger.Ledger) ledger.Ledger) ledger.Ledger {
	c.account.mu.Lock()
	defer c.account.mu.Unlock()
	l := c.at(i)
	before := *l
	*l = change(before)
	return before
}

// open records that the value is new, so that no node has its key yet. Only the call that acquires the lock calls open,
// which does nothing after the first time.
func (c *Claim) open() {
	if c.account.opened {
		return
	}
	c.account.opened = true
	for i := range max(len(c.Lanes), 1) { // no request is under way yet
		*c.at(i) = ledger.New()
	}
}

// Inherit records that another client has acquired the lock with the value of c. No request may be under way.
func (c *Claim) Inherit() {
	if len(c.Lanes) <= 1 { // a single node removes a client from its queue when it grants the lock
		return
	}
	for i := range c.Lanes {
		*c.at(i) = ledger.OfWinner()
	}
}

// Booked records that the only node has granted the booking of the acquire q, and returns that grant as an answer to q.
func (ns *Nodes) Booked(c *Claim, q *request.Spec) Tally {
	a := protocol.Answer{State: protocol.Yes, Place: protocol.Joined, Owner: c.Value}
	c.update(0, func(l ledger.Ledger) ledger.Ledger { return l.After(q, a, nil) })
	t := ns.newTally(&q.Request)
	t.count(0, a, nil)
	return t
}

// postpone makes the release q a pending release of node i, if that node is owed one.
func (c *Claim) postpone(ctx context.Context, n *node.Node, i int, q request.Spec) {
	l := c.ledger(i)
	q.SetEntry(l.MayHaveEntry())
	payLater(ctx, n, &q, l.Owed(&q))
}

// payLater makes n send the release q in the background until the debt is paid. The debt of a recurring value stays in the
// ledger instead, where the next failed try of the call finds it.
//
// Exclusion: a pending release of a recurring value would delete the key of a later lock.
func payLater(ctx context.Context, n *node.Node, q *request.Spec, d ledger.Debt) {
	if !d.Paid() && q.Recurrence == request.Unique {
		n.AddPending(ctx, q, d)
	}
}

// Granted returns the nodes that have set the key for c, according to their latest answers.
func (c *Claim) Granted() quorum.Set {
	var granted quorum.Set
	for i := range c.Lanes {
		if c.ledger(i).Granted() {
			granted = granted.With(i)
		}
	}
	return granted
}

// MayHaveEntry reports whether the value may be in a wait queue, now or after the requests in the lanes.
func (c *Claim) MayHaveEntry() bool {
	possible := c.busyLanes() != 0 // read first, because a lane updates the ledger before it ends
	for i := range max(len(c.Lanes), 1) {
		possible = possible || c.ledger(i).MayHaveEntry()
	}
	return possible
}

// Needs implements [node.Caller] for a Locker's only node.
func (c *Claim) Needs() bool { return true }

// Stray implements [node.Caller].
func (c *Claim) Stray(n *node.Node, anew bool) {
	s := stray{n, ledger.OfStray(anew)}
	a := &c.account
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case a.settle != nil:
		a.settle(s)
	case !slices.Contains(a.strays, s):
		a.strays = append(a.strays, s)
	}
}

// forgetStrays is called before a final release, which covers the strays that have ended.
func (c *Claim) forgetStrays() {
	c.account.mu.Lock()
	defer c.account.mu.Unlock()
	c.account.strays = nil
}

// releaseStrays pays for each stray with the claim's last release q, now or when the stray ends.
func (c *Claim) releaseStrays(ctx context.Context, q request.Spec) {
	q.SetEntry(c.Queued)
	a := &c.account
	a.mu.Lock()
	defer a.mu.Unlock()
	a.settle = func(s stray) { payLater(ctx, s.node, &q, s.ledger.Owed(&q)) }
	for _, s := range a.strays {
		a.settle(s)
	}
	a.strays = nil
}

// InDoubt returns the nodes that may have lost the key before they confirmed its release: see [ledger.Ledger.InDoubt].
func (c *Claim) InDoubt() quorum.Set {
	var inDoubt quorum.Set
	for i := range max(len(c.Lanes), 1) {
		if c.ledger(i).InDoubt() {
			inDoubt = inDoubt.With(i)
		}
	}
	return inDoubt
}
