package registry_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
)

// lockEachSecond locks once a second for the given time, each time with a new Locker. It returns the conflicts.
func (w *world) lockEachSecond(d time.Duration, nodes ...int) (conflicts []string) {
	for range d / time.Second {
		l := redlatch.New(w.pools(nodes...)...)
		conflicts = append(conflicts, w.lock(l)...)
		l.Close(w.Context())
		time.Sleep(time.Second)
	}
	return conflicts
}

func TestLockersOverTheSameClientsRegisterOnceAMinute(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.wantNone("each", w.lockEachSecond(3*time.Minute, 0, 1, 2))
		w.wantRequests(2, 6)
	})
}

func TestShortLivedLockersOfOneNodeFindAConflict(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.wantNone("old", w.lockEachSecond(time.Minute, 0))
		w.wantRequests(0, 0)
		w.lock(redlatch.New(w.pools(0, 1, 2)...))
		if got := w.lockEachSecond(2*time.Minute, 0); len(got) != 1 {
			t.Errorf("got conflicts %q, want one", got)
		}
	})
}

func TestLockerWithoutHooksHidesNoConflict(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.lock(redlatch.New(w.pools(0)...))
		time.Sleep(time.Minute)
		silent := redlatch.New(w.pools(0, 1, 2)...).NewMutex("silent", redlatch.WithExpiry(time.Hour))
		if err := silent.Lock(w.Context()); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		w.lock(redlatch.New(w.pools(0)...)) // registers the conflicting configuration
		time.Sleep(time.Minute)
		if err := silent.Extend(w.Context()); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if got := w.lock(redlatch.New(w.pools(0, 1, 2)...)); len(got) != 1 {
			t.Errorf("got conflicts %q, want one", got)
		}
	})
}
