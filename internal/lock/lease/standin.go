package lease

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/internal/chans"
	"github.com/redlatch/redlatch/internal/lock/node"
	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/internal/protocol"
)

// A standIn is the key that a holder sets after a new master has lost its lock. It keeps all other clients out until the work
// has stopped, even those that do not pause.
//
// Exclusion: another client may have held the lock in between, so the stand-in must not hide the loss. It has a new value, which
// no request of the lost lock matches, in any process. Only WithSetNXOnExtend asks for the old value.
type standIn struct {
	lease *Lease
	loss  *Failure

	set chan struct{} // closed when the latest request that sets the key has ended; guarded by the mu of the lost lease
}

// standInRenewals is how often a stand-in is renewed within its expiry.
const standInRenewals = 3

// defend sets the stand-in, after a new master has given the answer a. While another client has the key, the attempts go on.
func (w *ward) defend(a protocol.Answer) (node.Progress, time.Duration) {
	loss := lossOf(a.State, Replaced)
	w.stopWork(loss) // first, because the request can take long
	q := w.request.Expiring(w.left())
	s, done := w.beginSetting(loss)
	if s == nil {
		return node.Obsolete, 0
	}
	defer close(done)

	q = q.Of(s.Value())
	claim := &s.claim
	if w.keepsValue && w.lease.Holds() { // an extension can end s meanwhile, so the lock itself must undo a late key
		claim = &w.lease.claim
	}
	set, err := claim.Restore(context.WithoutCancel(w.ctx), w.node, &q, time.Now())
	if err != nil {
		return node.Failed, 0
	}
	if set.State == protocol.Yes {
		w.follow(a.Server)
	}
	return node.Occupied, node.Beat
}

// beginSetting returns the lease of the stand-in, or nil if the watch has ended. The caller must close done after its request.
func (w *ward) beginSetting(loss *Failure) (s *Lease, done chan struct{}) {
	l := w.lease
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.unwatched {
		return nil, nil
	}
	if l.standIn == nil {
		l.standIn = &standIn{lease: w.newStandIn(), loss: loss}
	}
	l.standIn.set = make(chan struct{})
	return l.standIn.lease, l.standIn.set
}

// newStandIn returns the lease of a stand-in. It counts as held until its release.
func (w *ward) newStandIn() *Lease {
	k := w.lease.lock
	value := w.values.From(k.Machine.Bytes())
	switch {
	case w.keepsValue:
		value = w.request.Value
	case w.request.AsReader:
		value = readerValue(value)
	}
	s := k.lease(value, k.Nodes.NewLanes(false))
	s.permit = w.lease.permit
	s.stage = held
	return s
}

// currentStandIn returns the stand-in of l, or nil.
func (l *Lease) currentStandIn() *standIn {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.standIn
}

// standInLoss returns the loss of a lock that has a stand-in, or else nil. Call standInLoss after the request, because
// the stand-in can be set meanwhile, and then looks like the key of another client.
func (l *Lease) standInLoss() *Failure {
	if s := l.currentStandIn(); s != nil {
		return s.loss
	}
	return nil
}

// extendedSince reports whether a quorum has confirmed an extension of l after the given time.
func (l *Lease) extendedSince(t time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.answered.After(t)
}

// extendStandIn returns the loss of a lock that has a stand-in, or else nil. An extension that begins at start shows that the work
// goes on, so the stand-in lasts for another expiry.
func (l *Lease) extendStandIn(start time.Time) *Failure {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.standIn == nil || l.stage == released:
		return nil
	case l.lock.CountsRestoredKeys() && !l.expired(start): // the extension itself would have set the key, and succeeded
		return nil
	}
	l.wanted = start
	return l.standIn.loss
}

// releaseStandIn implements [Lease.Release] for a lock that has the stand-in s.
func (l *Lease) releaseStandIn(ctx context.Context, s *standIn, e Ending, handOver bool) (r Release) {
	s.lease.End()
	l.mu.Lock()
	set, until := s.set, l.until
	l.mu.Unlock()
	s.lease.mu.Lock()
	s.lease.until = until // the call waits for a silent server no longer than without a stand-in
	s.lease.mu.Unlock()
	// A release that overtakes the key is repeated in the background, but the program may exit before that.
	n, timeout := l.lock.Nodes.All[0], l.lock.Timeout()
	chans.SleepEither(n.Linger(request.ForCleanup, timeout), set, ctx.Done())
	chans.Sleep(n.Linger(request.BeforeRelease, timeout), set) // after a cancellation, the release needs the rest of the time

	r.send(ctx, s.lease, Ending{AfterWork: e.AfterWork, Pass: e.Pass}, handOver)
	r.lost = s.loss
	return r
}
