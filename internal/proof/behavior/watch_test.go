package behavior_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/owner"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/pool"
)

func TestWatchReportsEachChangeOnce(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		ctx, cancel := context.WithCancel(w.Context())
		result := make(chan []string)
		go func() {
			var seen []string
			for s, err := range w.Locker.Watch(ctx, locktest.Name) {
				seen = append(seen, fmt.Sprintf("%s %q %d %v", s.State, s.Owner, s.Waiting, err != nil))
			}
			result <- seen
		}()
		refuse := func(err error) {
			for _, f := range w.Faulty {
				f.Refuse(err)
			}
			time.Sleep(5 * time.Second)
		}
		time.Sleep(1100 * time.Millisecond) // no change coincides with a poll
		options := []redlatch.Option{redlatch.WithOwner("a"), redlatch.WithExpiry(time.Hour)}
		m := w.Lock(options...)
		time.Sleep(time.Minute)
		refuse(io.EOF)
		refuse(nil)
		next := w.NewProcess().NewMutex(locktest.Name, options...)
		w.StartLock(next)
		time.Sleep(time.Second)
		w.Must(m.Unlock(w.Context()))
		time.Sleep(time.Second)
		w.Must(next.Unlock(w.Context()))
		w.Lock(options...) // another holder with the same text
		time.Sleep(time.Second)
		cancel()
		held := `held "a" 0 false`
		want := []string{`free "" 0 false`, held, `unknown "" 0 true`, held, `held "a" 1 false`, held, held}
		if got := <-result; !slices.Equal(got, want) {
			w.Errorf("got %q, want %q", got, want)
		}
	})
}

// The lock keeps changing hands, and the two servers that answer disagree in between.
func TestHungMinorityDoesNotDelayWatch(t *testing.T) {
	const poll = 250 * time.Millisecond
	for _, run := range locktest.Drivers {
		run(t, 3, func(w *locktest.World) {
			ctx, cancel := context.WithCancel(w.Context())
			defer cancel()
			w.Faulty[2].Hang()
			owners := make(chan string, 100) // more than the test causes
			go func() {
				for s := range w.Locker.Watch(ctx, locktest.Name) {
					owners <- s.Owner
				}
			}()
			for _, leader := range numbered(5) {
				value := owner.NewSource(leader).Next()
				w.LoseData(w.Nodes)
				store(w, locktest.Name, value, time.Hour, 0)
				time.Sleep(1111 * time.Millisecond)
				store(w, locktest.Name, value, time.Hour, 1)
				w.WantWithin(poll, func() {
					for <-owners != leader {
					}
				})
			}
		})
	}
}

// A server that suddenly answers later than the node timeout does not count as hung for long.
func TestWatchAdaptsToASlowServer(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		ctx, cancel := context.WithTimeout(w.Context(), time.Minute)
		defer cancel()
		store(w, locktest.Name, "a", time.Hour, 1, 2)
		w.Faulty[2].Delay(0, time.Second)
		var seen []redlatch.State
		for s := range w.Locker.Watch(ctx, locktest.Name) {
			seen = append(seen, s.State)
		}
		if want := []redlatch.State{redlatch.StateUndecided, redlatch.StateHeld}; !slices.Equal(seen, want) {
			w.Errorf("got %v, want %v", seen, want)
		}
	})
}

// A wrong password ends Watch only if the server has never answered. Closing the Locker always ends Watch.
func TestWatchEnds(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		watch := func() (errs []error) {
			for _, err := range w.Locker.Watch(w.Context(), locktest.Name) {
				errs = append(errs, err)
			}
			return errs
		}
		denied := &pool.ServerError{Message: "WRONGPASS invalid password"}
		w.Faulty[0].Refuse(denied)
		if errs := watch(); len(errs) != 1 || !errors.Is(errs[0], redlatch.ErrConfig) {
			w.Errorf("got %v, want only ErrConfig", errs)
		}
		w.Faulty[0].Refuse(nil)
		time.AfterFunc(time.Second, func() { w.Faulty[0].Refuse(denied) })
		time.AfterFunc(time.Minute, func() { w.Locker.Close(context.Background()) })
		if errs := watch(); len(errs) != 3 || errs[0] != nil || !errors.Is(errs[1], denied) || !errors.Is(errs[2], redlatch.ErrClosed) {
			w.Errorf("got %v, want nil, the refusal and ErrClosed", errs)
		}
	})
}
