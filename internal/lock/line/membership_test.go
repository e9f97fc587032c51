package line

import (
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/lock/round"
)

// A goroutine that polls is outside the queue, and must still ask the nodes.
func TestGoroutineOutsideTheQueueNeedsNoSeat(t *testing.T) {
	l := New(new(round.Nodes), []*Shared{new(Shared)}, nil)
	rules := &waitRules{Name: "n", Span: Span{since: time.Now()}}
	first, second := newMembership(&l.queue, rules), newMembership(&l.queue, rules)
	first.enter(t.Context(), "")
	second.enter(t.Context(), "")
	second.refresh()
	if second.seated() {
		t.Fatal("in the queue: got a seat, want none")
	}
	second.leave(false, false)
	if !second.seated() {
		t.Error("outside the queue: got no seat, want one")
	}
}
