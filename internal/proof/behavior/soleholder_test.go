package behavior_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/owner"
	"github.com/redlatch/redlatch/internal/proof/locktest"
)

// The leader's key reaches the second server while the follower watches, which is no change of the holder.
func TestFollowerKeepsItsLeaderDuringAMove(t *testing.T) {
	value := owner.NewSource("old").Next()
	locktest.Run(t, 2, func(w *locktest.World) {
		store(w, locktest.Name, value, time.Hour, 0)
		wantStatus(w, w.Locker, redlatch.StateHeld, "old")
		ctx, cancel := context.WithTimeout(w.Context(), 1100*time.Millisecond)
		defer cancel()
		var seen []string
		for s := range w.Locker.Watch(ctx, locktest.Name) {
			seen = append(seen, s.Owner)
			store(w, locktest.Name, value, time.Hour, 1)
		}
		if want := []string{"old"}; !slices.Equal(seen, want) {
			w.Errorf("got the leaders %q, want %q", seen, want)
		}
	})
}

func TestSlowServerCanContradictASoleHolder(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		_, joint, _ := w.Upgrade()
		store(w, locktest.Name, "a", time.Hour, 0)
		store(w, locktest.Name, "b", time.Hour, 2)
		w.Faulty[2].Delay(0, 10*time.Millisecond)
		wantStatus(w, joint, redlatch.StateUndecided, "")
		wantList(w, joint, "", locktest.Name+" undecided")
	})
}

func TestHungServerDelaysASoleHolderOnce(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		_, joint, _ := w.Upgrade()
		store(w, locktest.Name, "a", time.Hour, 0)
		w.Faulty[2].Hang()
		w.WantDuration(locktest.NodeTimeout, func() { wantStatus(w, joint, redlatch.StateHeld, "") })
		w.WantDuration(0, func() { wantStatus(w, joint, redlatch.StateHeld, "") })
	})
}
