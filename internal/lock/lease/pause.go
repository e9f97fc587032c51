package lease

import (
	"cmp"
	"slices"
	"time"

	"github.com/redlatch/redlatch/internal/lock/restart"
	"github.com/redlatch/redlatch/quorum"
)

// This file applies package restart to a lock.

// Pause returns how long a server that may have lost locks has no vote. It is 0 if the user has chosen another protection, or
// none.
//
// Exclusion: a lock that the server has lost is valid for up to one expiry.
func (s *Terms) Pause() time.Duration {
	if s.Unguarded || s.Guard != 0 || s.StartDelay != 0 {
		return 0
	}
	return min(s.Expiry, restart.MaxPause)
}

// guardHeedsMemory reports whether the lock has the restart guard, and needs a server that is not about to evict it. The guard
// does not notice an eviction. A start delay covers it, so a refusal would only fail calls that are right.
func (s *Terms) guardHeedsMemory() bool { return s.Guard != 0 && s.StartDelay == 0 }

// WorkDelay returns how long the work waits after the lock has been acquired. After the short pause, no server is young.
//
// Exclusion: a new process cannot tell a first start from a restart, so the holder of a lost lock needs time to notice the loss.
func (k *Lock) WorkDelay() time.Duration {
	if !k.Watchful || k.Pause() == 0 {
		return k.StartDelay
	}
	for _, n := range k.Nodes.All {
		if n.Restarts.Young(time.Now()) {
			return restart.Youth
		}
	}
	return 0
}

// PauseOf returns the pause that ends first, among those of the servers that the try o has met. It returns nil unless the quorum
// needs one of these servers, and they can complete a quorum. If certain is false, a server that fails could complete it earlier.
func (k *Lock) PauseOf(o *Outcome) (first *restart.Pause, certain bool) {
	if o.Errs == nil || !o.Unreachable() {
		return nil, false
	}
	var paused, failed quorum.Set
	var pauses []*restart.Pause
	for i, err := range o.Errs {
		if pause := restart.PauseOf(err); pause != nil {
			paused = paused.With(i)
			pauses = append(pauses, pause)
		} else if err != nil {
			failed = failed.With(i)
		}
	}
	blocks := func(nodes quorum.Set) bool { return k.Nodes.Rule.Judge(quorum.Votes{No: nodes}) == quorum.Lost }
	if blocks(failed) {
		return nil, false
	}
	return slices.MinFunc(pauses, func(a, b *restart.Pause) int { return cmp.Compare(a.Rest(), b.Rest()) }), blocks(paused)
}

// WithCurrentPauses returns a copy of f that tells how long each pause lasts from now on. A call sleeps through a pause, so the
// failure of its latest try can be old. The reason of f must be NoQuorum.
func (f *Failure) WithCurrentPauses() *Failure {
	current := &Failure{Context: f.Context, Reason: f.Reason, Earlier: f.Earlier, Detail: f.Detail, Nodes: slices.Clone(f.Nodes)}
	for i, r := range current.Nodes {
		if pause := restart.PauseOf(r.Err); pause != nil {
			current.Nodes[i].Err = pause.Current()
		}
	}
	return current
}
