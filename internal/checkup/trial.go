package checkup

import (
	"context"
	"errors"
	"strings"

	"github.com/redlatch/redlatch/check"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// tryWithoutInspector tests fencing tokens and the restart guard on a pool that has no dry run. Such a pool shows a
// feature only by granting a lock, so the test is limited to the features that the locks use.
func (c *checker) tryWithoutInspector() {
	req := c.acquire(c.targets[0].otherSlots[0]) // no client uses this name
	if c.setup.Fence && protocol.CanFence(req.Name) {
		fenced := req
		fenced.Fenced = true
		fences := c.trial(fenced)
		for i := range c.report.targets {
			c.report.targets[i].fences = worse(c.report.targets[i].fences, fences)
		}
	}
	if c.setup.Guard == 0 || c.report.rehashes {
		return
	}
	for i, t := range c.targets {
		guarded := c.acquire(t.otherSlots[0]) // the hash tag of the target, if it has one, comes first
		guarded.Guard = c.setup.Guard
		c.report.noteGuard(i, c.trial(guarded))
	}
}

// trial acquires and releases a lock, and reports whether the node has provided the feature that req requires.
func (c *checker) trial(req protocol.Request) check.Ability {
	a, err := inTime(c, 2, func(ctx context.Context) (protocol.Answer, error) {
		defer c.release(ctx, req)
		return c.pool.Ask(ctx, req)
	})
	switch {
	case errors.Is(err, pool.ErrQuarantined):
		return c.ability(err)
	case errors.Is(err, protocol.ErrUnsupported) && !strings.Contains(err.Error(), "NOPERM"): // NOPERM may apply to this name alone
		return c.ability(err)
	case err != nil || a.State != protocol.Yes:
		return unknown
	case req.Fenced && a.Fence == 0, req.Guard > 0 && !a.Guarded:
		return check.Ability{State: check.AbilityNo, Why: unsupported}
	}
	return check.Ability{State: check.AbilityYes}
}

// release deletes the key that the acquire req may have set.
func (c *checker) release(ctx context.Context, req protocol.Request) {
	// The caller may have given up already; the key must still go.
	c.pool.Ask(context.WithoutCancel(ctx), protocol.Request{Op: protocol.Release, Name: req.Name, Value: req.Value, Timeout: req.Timeout})
}
