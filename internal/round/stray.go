package round

import (
	"context"
	"slices"
	"sync"

	"github.com/redlatch/redlatch/internal/node"
	"github.com/redlatch/redlatch/quorum"
)

// strays cleans up after acquires that were sent more than once. A copy that another copy has overtaken is a stray: it
// can set the key at any time, even after the release.
type strays struct {
	mu      sync.Mutex
	ended   []stray     // the strays that have ended before the claim; guarded by mu
	release func(stray) // nil until the claim has ended; guarded by mu
}

type stray struct {
	node     *node.Node
	answered bool
}

var _ node.Caller = (*Claim)(nil)

// Needs implements [node.Caller] for a Locker's only node.
func (c *Claim) Needs() bool { return true }

// Stray implements [node.Caller].
func (c *Claim) Stray(n *node.Node, answered bool) {
	s := &c.strays
	s.mu.Lock()
	defer s.mu.Unlock()
	if st := (stray{n, answered}); s.release != nil {
		s.release(st)
	} else if !slices.Contains(s.ended, st) {
		s.ended = append(s.ended, st)
	}
}

// coverStrays forgets the answered strays on the nodes that have granted the lock. The caller is about to release the
// lock there.
func (ns *Nodes) coverStrays(c *Claim) {
	granted := c.Granted()
	if ns.Direct {
		granted = quorum.First(1)
	}
	s := &c.strays
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ended = slices.DeleteFunc(s.ended, func(st stray) bool {
		return st.answered && granted.Has(slices.Index(ns.All, st.node))
	})
}

// releaseStrays repeats the claim's last release for each stray, now or when the stray ends. A final release is repeated
// only if the node has reported an effect of the stray.
func (c *Claim) releaseStrays(ctx context.Context, req node.Pending) {
	s := &c.strays
	s.mu.Lock()
	defer s.mu.Unlock()
	s.release = func(st stray) {
		if st.answered {
			st.node.Release(ctx, req, node.Once, 0)
		} else if !req.Final {
			st.node.Release(ctx, req, node.Thrice, 0)
		}
	}
	for _, st := range s.ended {
		s.release(st)
	}
	s.ended = nil
}
