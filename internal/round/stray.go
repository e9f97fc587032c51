package round

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/redlatch/redlatch/internal/node"
)

// strays cleans up after acquires that were sent more than once. A copy that another copy has overtaken is a stray: it
// can set the key at any time, even after the release.
type strays struct {
	possible atomic.Bool // a request to a Locker's only node was sent more than once

	mu      sync.Mutex
	ended   []stray     // the strays that have ended before the claim; guarded by mu
	release func(stray) // nil until the claim has ended; guarded by mu
}

type stray struct {
	node *node.Node
	anew bool
}

var _ node.Caller = (*Claim)(nil)

// Needs implements [node.Caller] for a Locker's only node.
func (c *Claim) Needs() bool { return true }

// Stray implements [node.Caller].
func (c *Claim) Stray(n *node.Node, anew bool) {
	s := &c.strays
	s.mu.Lock()
	defer s.mu.Unlock()
	if st := (stray{n, anew}); s.release != nil {
		s.release(st)
	} else if !slices.Contains(s.ended, st) {
		s.ended = append(s.ended, st)
	}
}

// forgetStrays is called before a final release, which covers the strays that have ended.
func (c *Claim) forgetStrays() {
	c.strays.mu.Lock()
	defer c.strays.mu.Unlock()
	c.strays.ended = nil
}

// releaseStrays repeats the claim's last release for each stray, now or when the stray ends. A final release is repeated
// only if the stray has provably created a new key: see [Request.Final].
func (c *Claim) releaseStrays(ctx context.Context, req node.Pending) {
	s := &c.strays
	s.mu.Lock()
	defer s.mu.Unlock()
	s.release = func(st stray) {
		if st.anew {
			st.node.Release(ctx, req, node.Once, 0)
		} else if !req.Final { // the claim's own release goes first
			st.node.Release(ctx, req, node.Thrice, min(node.Reordered, req.Timeout))
		}
	}
	for _, st := range s.ended {
		s.release(st)
	}
	s.ended = nil
}
