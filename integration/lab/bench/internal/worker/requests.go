package worker

import (
	"context"
	"fmt"
	"time"

	"github.com/redlatch/redlatch/integration/lab/internal/rig/peer"
	"github.com/redlatch/redlatch/integration/lab/internal/rig/workload"
)

// RequestArgs contains the arguments of [Worker.Requests].
type RequestArgs struct {
	Peer   peer.Peer
	Prefix string // of the names of the locks; the number of the lock follows
	Demand workload.Demand
	Plan   workload.Plan
	Start  time.Duration // on soak.Clock
	End    time.Duration // on soak.Clock; only for a plan that acquires its lock in a loop
}

// Requests makes the calls of a plan, and returns the records. The peer must support [peer.Until].
func (w *Worker) Requests(a RequestArgs, calls *[]workload.Call) error {
	caller := workload.Caller{
		Do: w.peers[a.Peer], Nodes: w.config.Nodes(), Until: peer.Until, Demand: a.Demand, MaxWait: maxWait,
		Name: func(lock int) string { return fmt.Sprint(a.Prefix, lock) },
	}
	caller.Follow(context.Background(), a.Plan, a.Start, a.End)
	*calls = caller.Calls()
	return nil
}
