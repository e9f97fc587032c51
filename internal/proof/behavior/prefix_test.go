package behavior_test

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
)

func TestPrefix(t *testing.T) {
	locktest.RunEach(t, locktest.Sizes, func(w *locktest.World) {
		var events []string
		billing := w.Locker.With(redlatch.WithPrefix("billing:"))
		held, err := billing.Hold(w.Context(), "job", redlatch.WithHooks(func(_ context.Context, e redlatch.Event) {
			events = append(events, e.Name)
		}))
		w.Must(err)
		synctest.Wait()
		if keys := slices.Collect(maps.Keys(w.Nodes[0].Keys())); !slices.Equal(keys, []string{"billing:job"}) {
			w.Errorf("got the keys %q, want billing:job", keys)
		}
		if name := redlatch.FromContext(held.Context()).Name(); name != "job" || !slices.Equal(events, []string{"job"}) {
			w.Errorf("got the name %q, and events for %q; want job", name, events)
		}
		w.WantErr(w.Locker.Do(w.Context(), "billing:job", nothing, redlatch.WithNoWait()), redlatch.ErrTaken)
		w.WantErr(w.Locker.Do(held.Context(), "billing:job", nothing), redlatch.ErrConfig)
		w.Must(w.Locker.Do(held.Context(), "job", nothing))
		w.Must(billing.Do(held.Context(), "job", nothing, redlatch.WithPrefix("shipping:")))

		waiter := w.StartLock(billing.NewMutex("job", locktest.LongExpiry...))
		time.Sleep(10 * time.Millisecond) // until the waiter has subscribed
		w.Must(held.Release())
		w.WantHolder([]*locktest.Waiter{waiter}, 0)
		w.Must(waiter.Unlock(w.Context()))
	})
}

func TestPrefixIsPartOfTheCheckedName(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		w.WantErr(w.NewMutex(redlatch.WithPrefix("{redlatch}:")).TryLock(w.Context()), redlatch.ErrConfig)
		w.WantErr(w.NewMutex(redlatch.WithPrefix("}"), redlatch.WithFence()).TryLock(w.Context()), redlatch.ErrConfig)
		if sent := w.TakeSent(0); len(sent) > 0 {
			w.Errorf("got the requests %v, want none", sent)
		}
		for want, names := range map[string][]string{"a}*": nil, "a}job": {"job"}} {
			report := redlatch.New(w.Nodes[0]).With(redlatch.WithPrefix("a}")).Check(w.Context(), names...)
			if !strings.Contains(fmt.Sprint(report.Findings), want) {
				w.Errorf("got the findings %v, want one about the brace in %s", report.Findings, want)
			}
		}
	})
}
