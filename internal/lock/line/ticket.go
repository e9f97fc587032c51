package line

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/internal/lock/round"
	"github.com/redlatch/redlatch/internal/scope"
	"github.com/redlatch/redlatch/pool"
)

// A Ticket identifies one call in the wait queues of a lock's permits. After the call has released its permit, the
// Ticket lets the nodes offer this permit to the next client.
type Ticket struct {
	Claim   *round.Claim    // its value never becomes that of a key
	Request request.Request // a Check for the lock
	Permits int

	line *Line // set before the first request

	// keepsOffer tells when the client has acquired a permit without dropping its offer. It is set after the acquisition,
	// when another goroutine can already release the permit.
	keepsOffer atomic.Pointer[time.Time]
}

// nearby is the longest round trip with which a client may keep its offer until it releases the permit.
const nearby = pool.Reservation / 10

// join sends q, which makes the client join the wait queues.
func (t *Ticket) join(ctx context.Context, q request.Request) Outcome {
	start := time.Now()
	tally, r := t.line.nodes.Ask(ctx, t.Claim, q)
	if r != nil && disagree(&tally) { // a node sends no notification about an offer that is part of its answer
		r.WaitForPeers(ctx, &tally)
	}
	return Outcome{Tally: tally, Elapsed: time.Since(start), Permanent: t.line.nodes.Permanent(&tally)}
}

// disagree reports whether some nodes have left the client in their queues, while others have made an offer.
func disagree(t *round.Tally) bool {
	var queued, served bool
	for _, a := range t.Answers {
		if a.Permits != nil {
			queued, served = queued || a.Permits.Place > 0, served || a.Permits.Place == 0
		}
	}
	return queued && served
}

// Releasing is called before the permit is released or retained. A free permit with a lapsed offer makes a node treat the
// client's process as frozen. So the client drops its offer first, unless Released will drop the offer in time.
func (t *Ticket) Releasing(ctx context.Context, permit int, retains bool) {
	if since := t.keepsOffer.Load(); since != nil && (retains || time.Since(*since) > pool.Reservation/2) {
		t.await(ctx, t.leave(ctx, permit, noPermit), nearby)
	}
}

// Released is called after the permit with the given number was released, which has taken the given time.
func (t *Ticket) Released(ctx context.Context, permit int, took time.Duration) {
	t.await(ctx, t.leave(ctx, noPermit, permit), took) // the program may exit when the release returns
}

// leave leaves the wait queues in the background, and passes the offers to this client on to other clients. The
// arguments are the permit that the client holds, and a permit that it has released. Each can be noPermit. The returned
// channel is closed when the nodes have answered.
func (t *Ticket) leave(ctx context.Context, held, released int) <-chan struct{} {
	done := make(chan struct{})
	if !t.Claim.MayHaveEntry() {
		close(done)
		return done
	}
	linger := t.line.nodes.Linger(request.ForCleanup, t.Request.Timeout)
	until := time.Now().Add(linger)
	scope.AddCleanup(ctx, done, linger)
	// A cancelled call also waits for a distant minority, because its program may exit. Another call would keep its seat
	// during that wait.
	cancelled := released == noPermit && ctx.Err() != nil
	ctx = context.WithoutCancel(ctx)
	t.line.nodes.Background.Go(func() {
		defer close(done)
		tally, r := t.sendLeave(ctx, released)
		t.passOn(ctx, tally.Answers, held, released)
		if cancelled && r != nil {
			r.WaitForRemaining(ctx, &tally, until)
		}
	})
	return done
}

// sendLeave removes the client from the wait queues. The nodes then offer the given permit, unless it is noPermit.
func (t *Ticket) sendLeave(ctx context.Context, permit int) (round.Tally, *round.Round) {
	q := t.Request
	q.Permits = &pool.PermitRequest{Permits: t.Permits, Leave: true}
	q.Again = permit == noPermit // only this request is retried: see node.CleansUp
	if permit != noPermit {
		q.Permits.First, q.Permits.Count = permit, 1
	}
	tally, r := t.line.nodes.Ask(ctx, t.Claim, q)
	if r != nil {
		r.WaitForPeers(ctx, &tally)
	}
	return tally, r
}

// passOn lets the nodes offer a permit to other clients if the answers show that this client has dropped its offer.
func (t *Ticket) passOn(ctx context.Context, answers []pool.Answer, held, released int) {
	seen := map[int]bool{held: true, released: true}
	for _, a := range answers {
		if a.Permits == nil {
			continue
		}
		for _, o := range a.Permits.Offers {
			if !seen[o.Permit] && o.Permit < t.Permits {
				seen[o.Permit] = true
				t.sendLeave(ctx, o.Permit)
			}
		}
	}
}

// await waits briefly until done is closed. The last argument is the duration of a request.
func (t *Ticket) await(ctx context.Context, done <-chan struct{}, took time.Duration) {
	timer := time.NewTimer(time.Until(round.RemainingDeadline(t.Request.Timeout, took)))
	defer timer.Stop()
	select {
	case <-done:
	case <-timer.C:
	case <-ctx.Done():
	}
}
