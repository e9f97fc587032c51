package line

import (
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/lock/round"
	"github.com/redlatch/redlatch/internal/proof/bubble"
)

// No timer is late in virtual time, so the test reports the delays itself.
func TestOnlyAStarvedProcessStopsListening(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		l := New(new(round.Nodes), []*Shared{new(Shared)}, nil)
		w := l.newCall(nil).newWaiter(&waitRules{Name: "n"})
		q := w.newQueued()
		want := func(when string, listens bool) {
			if got := q.entry().Listens; got != listens {
				t.Errorf("%s: got Listens %v, want %v", when, got, listens)
			}
		}
		w.sleep(t.Context(), time.Now().Add(time.Second))
		w.sleep(t.Context(), time.Now().Add(-time.Second))
		l.recordWakeUp(20 * time.Millisecond)
		want("on time", true)
		l.recordWakeUp(200 * time.Millisecond)
		want("starved", false)
		time.Sleep(time.Second - time.Nanosecond)
		want("within a second", false)
		time.Sleep(time.Nanosecond)
		want("recovered", true)
	})
}

func TestProcessThatStaysStarvedKeepsPolling(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		l := New(new(round.Nodes), []*Shared{new(Shared)}, nil)
		for i := range 10 {
			l.recordWakeUp(230 * time.Millisecond)
			time.Sleep(250 * time.Millisecond)
			if !l.starved() {
				t.Fatalf("after pause %d: got a process that listens, want one that polls", i)
			}
		}
	})
}
