package renewer_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
)

// The hooks receive an event for each renewal, whether it succeeds or fails. When the lock is lost, they receive one
// Lost event.
func TestEventsOfRenewals(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		var mu sync.Mutex
		var events []redlatch.Event
		hook := redlatch.WithHooks(func(_ context.Context, e redlatch.Event) {
			switch e.Kind {
			case redlatch.Extended, redlatch.ExtendFailed, redlatch.Lost:
				mu.Lock()
				defer mu.Unlock()
				events = append(events, e)
			}
		})
		start := time.Now()
		err := w.Locker.Do(context.Background(), locktest.Name, func(ctx context.Context) error {
			time.Sleep(locktest.Expiry/3 + 1)
			for _, faulty := range w.Faulty {
				faulty.Refuse(locktest.ErrDown)
			}
			<-ctx.Done()
			synctest.Wait()
			mu.Lock()
			defer mu.Unlock()
			if n := len(events); events[n-1].Kind != redlatch.Lost {
				t.Errorf("the last of %d events is %v, want Lost", n, events[n-1].Kind)
			}
			return nil
		}, hook)
		w.WantErr(err, redlatch.ErrLost)
		last := len(events) - 1
		for i, e := range events {
			want, why := redlatch.ExtendFailed, locktest.ErrDown
			switch i {
			case 0:
				want, why = redlatch.Extended, nil
				if got := e.Until.Sub(start); got != locktest.Expiry/3+locktest.Validity {
					t.Errorf("the lock was renewed until %v after the start", got)
				}
			case last:
				want, why = redlatch.Lost, redlatch.ErrLost
				if e.Held != locktest.Expiry/3+locktest.Validity {
					t.Errorf("the lock was held for %v, want %v", e.Held, locktest.Expiry/3+locktest.Validity)
				}
			}
			if e.Kind != want || !errors.Is(e.Err, why) || e.Name != locktest.Name {
				t.Errorf("event %d is %v, %v, of %q", i, e.Kind, e.Err, e.Name)
			}
		}
	})
}

// The hooks receive Acquired, Extended and Released with the same HoldID. If the lock is lost, the Lost event reports
// how long the lock was held. The ReleaseFailed event that follows does not report that duration again.
func TestEventsOfDo(t *testing.T) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		var recorder locktest.Recorder
		l := w.Locker.With(redlatch.WithHooks(recorder.Hook))
		start := time.Now()
		w.Must(l.Do(context.Background(), locktest.Name, func(context.Context) error {
			time.Sleep(locktest.Expiry/3 + time.Second)
			return nil
		}))
		w.WantEvents(&recorder,
			redlatch.Event{Kind: redlatch.Acquired, HoldID: 1, Until: start.Add(locktest.Validity)},
			redlatch.Event{Kind: redlatch.Extended, HoldID: 1, Until: start.Add(locktest.Expiry/3 + locktest.Validity)},
			redlatch.Event{Kind: redlatch.Released, HoldID: 1, Held: locktest.Expiry/3 + time.Second})
		for _, lost := range []error{redlatch.ErrLost, locktest.ErrDown} {
			err := l.Do(context.Background(), locktest.Name, func(ctx context.Context) error {
				for i, node := range w.Nodes {
					if lost == locktest.ErrDown {
						w.Faulty[i].Refuse(lost)
					} else {
						node.Clear()
					}
				}
				<-ctx.Done()
				return nil
			})
			w.WantErr(err, redlatch.ErrLost, lost)
			kinds := make(map[redlatch.EventKind]redlatch.Event)
			for _, e := range recorder.Take() {
				kinds[e.Kind] = e
			}
			held := w.NoticesLossAfter()
			if lost == locktest.ErrDown { // the lock was held until it expired
				held = locktest.Validity
			}
			if e := kinds[redlatch.Lost]; e.HoldID == 0 || e.Held != held || !errors.Is(e.Err, redlatch.ErrLost) || !errors.Is(e.Err, lost) {
				t.Error(locktest.Describe(e))
			}
			if e, failed := kinds[redlatch.ExtendFailed]; failed != (lost == locktest.ErrDown) || failed && (e.HoldID != kinds[redlatch.Lost].HoldID || !errors.Is(e.Err, lost)) {
				t.Error(locktest.Describe(e)) // the renewal that finds the loss reports only Lost
			}
			if e := kinds[redlatch.ReleaseFailed]; e.HoldID != kinds[redlatch.Lost].HoldID || e.Held != 0 || e.Err == nil {
				t.Error(locktest.Describe(e))
			}
		}
		for _, faulty := range w.Faulty {
			faulty.Refuse(nil)
		}
	})
}
