package behavior_test

import (
	"context"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
)

// A redialing pool stands for a client that dials a dead server several times before it fails, as go-redis does.
type redialing struct{ *protocoltest.Faulty }

func (redialing) Ask(context.Context, protocol.Request) (protocol.Answer, error) {
	time.Sleep(100 * time.Millisecond)
	return protocol.Answer{}, protocol.NotSent(locktest.ErrDown)
}

// withoutFirstNode returns the Locker of a new process that has never reached the first of three nodes.
func withoutFirstNode(w *locktest.World) *redlatch.Locker {
	p := w.NewProcess()
	p.Links[0].FailListen(locktest.ErrDown)
	return redlatch.New(redialing{p.Links[0]}, p.Links[1], p.Links[2]).With(locktest.Unrenewed)
}

func TestWriterStaysQueuedBesideANodeThatHasNeverAnswered(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		h := read(w, w.Locker)
		writer := w.StartLock(withoutFirstNode(w).NewMutex(locktest.Name))
		for range 10 {
			time.Sleep(170 * time.Millisecond)
			w.WantErr(tryToRead(w), redlatch.ErrTaken)
		}
		w.Must(h.Release())
		w.WantWithin(50*time.Millisecond, func() { <-writer.Done })
	})
}

// The readers have come first, and are admitted on node 1. The writer has node 2, and waits on node 1.
func TestReadersYieldToAWriterInASplitVote(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		ask := func(node int, op protocol.Op) protocol.State {
			a, err := w.Nodes[node].Ask(w.Context(), protocol.Request{
				Op: op, Name: locktest.Name, Value: "writer", Expiry: time.Minute, Wait: true, Again: true, PollsWithin: time.Second,
			})
			w.Must(err)
			return a.State
		}
		ask(2, protocol.Acquire)
		addReader(w, "slow", 1)
		v := visits{w: w}
		for range 8 {
			v.start(w.Context(), withoutFirstNode(w), 0, redlatch.WithShared())
		}
		time.Sleep(50 * time.Millisecond)
		for step := range 100 {
			ask(1, protocol.Acquire)
			time.Sleep(50 * time.Millisecond)
			e, err := w.Nodes[1].Read(w.Context(), protocol.Request{Name: locktest.Name})
			w.Must(err)
			if got := len(e.Readers.List()) - 1; step >= 40 && got > 0 {
				w.Errorf("after two seconds, %d readers still enter on the node where the writer waits", got)
				break
			}
		}
		ask(1, protocol.Release)
		ask(2, protocol.Release)
		v.Wait()
	})
}
