package worker

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/integration/lab/internal/rig/peer"
	"github.com/redlatch/redlatch/integration/lab/internal/rig/workload"
	"github.com/redlatch/redlatch/integration/soak"
)

// LoopArgs contains the arguments of [Worker.Loop].
type LoopArgs struct {
	Peer peer.Peer
	Lock string
	Hold time.Duration // the duration of the work under the lock
	End  time.Duration // on soak.Clock; no call begins later
}

// A Span contains the times on soak.Clock at which the work under a lock began and ended.
type Span struct{ Began, Ended time.Duration }

// Loop acquires a lock, works and releases the lock, without a pause between the calls. It returns all holds.
func (w *Worker) Loop(a LoopArgs, holds *[]Span) error {
	work := func(context.Context) error {
		began := soak.Clock()
		for left := a.Hold; left > 0; left = began + a.Hold - soak.Clock() { // a signal can end a sleep early
			sleep(left)
		}
		*holds = append(*holds, Span{Began: began, Ended: soak.Clock()})
		return nil
	}
	do := w.contender(a.Peer, workload.TimeOf(a.End))
	for soak.Clock() < a.End {
		if err := call(do, a.Lock, work); err != nil {
			return err
		}
	}
	return nil
}
