package behavior_test

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/owner"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
)

// Each attempt of a candidate briefly sets a key on the second server. Later, the leader's own key reaches that server.
// Neither is a change of the holder.
func TestFollowerKeepsItsLeaderDuringAMove(t *testing.T) {
	value := owner.NewSource("old").Next()
	locktest.Run(t, 2, func(w *locktest.World) {
		store(w, locktest.Name, value, time.Hour, 0)
		ctx, cancel := context.WithTimeout(w.Context(), 12*time.Second)
		defer cancel()
		var seen []string
		var follower sync.WaitGroup
		follower.Go(func() {
			for s := range w.Locker.Watch(ctx, locktest.Name) {
				seen = append(seen, s.Owner)
			}
		})

		// The candidates try at fixed times, because random polls could meet every read of one call.
		for range 100 {
			slow := protocoltest.Wrap(w.Nodes[1])
			slow.Delay(0, 30*time.Millisecond)
			candidate := redlatch.New(w.Nodes[0], slow)
			go func() { w.WantErr(candidate.NewMutex(locktest.Name).TryLock(ctx), redlatch.ErrTaken) }()
			wantStatus(w, w.Locker, redlatch.StateHeld, "old")
			time.Sleep(67 * time.Millisecond)
			w.Must(candidate.Close(ctx))
		}
		store(w, locktest.Name, value, time.Hour, 1)
		follower.Wait()
		if want := []string{"old"}; !slices.Equal(seen, want) {
			w.Errorf("got the leaders %q, want %q", seen, want)
		}
	})
}

func TestStatusRereadsOnlyAContestedLock(t *testing.T) {
	for nodes, want := range map[int]time.Duration{2: 60 * time.Millisecond, 3: 0} {
		locktest.Run(t, nodes, func(w *locktest.World) {
			store(w, locktest.Name, "a", time.Hour, 0)
			store(w, locktest.Name, "b", time.Hour, 1)
			w.WantDuration(want, func() { wantStatus(w, w.Locker, redlatch.StateUndecided, "") })
		})
	}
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
