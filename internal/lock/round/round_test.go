package round

import (
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/lock/node"
	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/internal/proof/bubble"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/quorum"
)

// On a busy machine, the time for the remaining nodes can be over before the caller reads their answers.
func TestAnswersThatHaveArrivedCountAfterTheDeadline(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		ns := &Nodes{All: make([]*node.Node, 3), Rule: quorum.Majority(0b111)}
		r := ns.newRound(t.Context(), nil, request.Spec{Request: protocol.Request{Op: protocol.Release}, Limits: request.HardLimit(time.Second)})
		tally := ns.newTally(&r.q.Request)
		r.answers <- nodeAnswer{r, 0, protocol.Answer{State: protocol.Yes}, nil}
		r.answers <- nodeAnswer{r, 2, protocol.Answer{State: protocol.Yes}, nil}
		start := time.Now()
		r.WaitForRemaining(t.Context(), &tally, start)
		if got, want := tally.Votes.Yes, quorum.Set(0).With(0).With(2); got != want {
			t.Errorf("got the votes %v, want %v", got, want)
		}
		if waited := time.Since(start); waited != 0 {
			t.Errorf("waited for %v, want no wait", waited)
		}
	})
}
