package drivertest

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/scope"
	"github.com/redlatch/redlatch/pool"
)

// reaction is the time that a driver has to send a command, or to notice a cancellation. A busy machine can need longer, so
// the tests repeat a failed try.
const reaction = 100 * time.Millisecond

// withOvertaking returns a context for acquires, and a function that overtakes them once they are on their way.
func withOvertaking(ctx context.Context) (_ context.Context, overtake func()) {
	hedging := &scope.Hedging{Values: ctx}
	ctx, cancel := context.WithCancel(hedging)
	return ctx, func() {
		<-time.After(reaction)
		hedging.Overtake(testTimeout)
		cancel()
		<-time.After(reaction)
	}
}

// overtakenIsNotResent tests that overtaken acquires set no key after their hung connections are closed. Other acquires
// must succeed, even those of the same batch.
func overtakenIsNotResent(t *testing.T, n *network) {
	try := 0
	Eventually(t, func(ctx context.Context) error {
		try++
		n.openSeveral(t)
		n.proxy.DropSilently()
		overtaken, overtake := withOvertaking(ctx)
		var calls sync.WaitGroup
		errs := make([]error, 4)
		for i := range errs {
			name := fmt.Sprint("lock ", try, i)
			if i == 1 {
				calls.Go(func() { errs[i] = n.acquireAndCheck(ctx, name, protocol.Yes) })
			} else {
				calls.Go(func() { errs[i] = n.acquireAndCheck(overtaken, name, protocol.Absent) })
			}
		}
		overtake()
		n.proxy.Cut()
		calls.Wait()
		return errors.Join(errs...)
	})
}

// acquireAndCheck sends an acquire. If its connection hangs, the key must afterwards have the wanted state.
func (n *network) acquireAndCheck(ctx context.Context, name string, want protocol.State) error {
	_, err := n.node.Ask(ctx, request(protocol.Acquire, name, "v"))
	if err == nil && ctx.Err() == nil { // the client has found a working connection in time
		return nil
	}
	a, err := n.node.Ask(context.WithoutCancel(ctx), request(protocol.Check, name, "v"))
	if err != nil || a.State != want {
		return fmt.Errorf("%s: got the state %v and the error %v, want %v", name, a.State, err, want)
	}
	return nil
}

// overtakenReceivesReply tests that overtaken acquires report the keys that they have set on a slow connection.
func overtakenReceivesReply(t *testing.T, n *network) {
	try := 0
	Eventually(t, func(ctx context.Context) error {
		try++
		n.openSeveral(t)
		n.proxy.Stop()
		overtaken, overtake := withOvertaking(ctx)
		var calls sync.WaitGroup
		errs := make([]error, 2) // the second call joins a batch
		for i := range errs {
			calls.Go(func() {
				_, err := n.node.Ask(overtaken, request(protocol.Acquire, fmt.Sprint("lock ", try, i), "v"))
				if !errors.Is(err, pool.ErrNotSent) { // a pool that tests its connections has not sent the acquire yet
					errs[i] = err
				}
			})
		}
		overtake()
		n.proxy.Resume()
		calls.Wait()
		return errors.Join(errs...)
	})
}
