package check

import (
	"context"
	"errors"
	"strings"

	"github.com/redlatch/redlatch/pool"
)

// tryWithoutInspector tests fencing tokens and the restart guard on a pool that has no dry run. Such a pool shows a
// feature only by granting a lock, so the test is limited to the features that the locks use.
func (p *probe) tryWithoutInspector() {
	req := p.acquire(p.targets[0].otherSlots[0]) // no client uses this name
	if p.setup.Fence && pool.CanFence(req.Name) {
		fenced := req
		fenced.Fenced = true
		fences := p.trial(fenced)
		for i := range p.report.targets {
			p.report.targets[i].fences = worse(p.report.targets[i].fences, fences)
		}
	}
	if p.setup.Guard == 0 || p.report.rehashes {
		return
	}
	for i, t := range p.targets {
		guarded := p.acquire(t.otherSlots[0]) // the hash tag of the target, if it has one, comes first
		guarded.Guard = p.setup.Guard
		p.report.noteGuard(i, p.trial(guarded))
	}
}

// trial acquires and releases a lock, and reports whether the node has provided the feature that req requires.
func (p *probe) trial(req pool.Request) Ability {
	a, err := inTime(p, 2, func(ctx context.Context) (pool.Answer, error) {
		// The caller may have given up already; the key must still go.
		defer p.pool.Ask(context.WithoutCancel(ctx), pool.Request{Op: pool.Release, Name: req.Name, Value: req.Value, Timeout: req.Timeout})
		return p.pool.Ask(ctx, req)
	})
	switch {
	case errors.Is(err, pool.ErrQuarantined):
		return p.ability(err)
	case errors.Is(err, pool.ErrUnsupported) && !strings.Contains(err.Error(), "NOPERM"): // NOPERM may apply to this name alone
		return p.ability(err)
	case err != nil || a.State != pool.Yes:
		return unknown
	case req.Fenced && a.Fence == 0, req.Guard > 0 && !a.Guarded:
		return Ability{AbilityNo, unsupported}
	}
	return Ability{State: AbilityYes}
}
