package lease

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/redlatch/redlatch/internal/dropin"
	"github.com/redlatch/redlatch/internal/lock/node"
	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/internal/lock/restart"
	"github.com/redlatch/redlatch/internal/owner"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// This file lets the heartbeat of a client watch a held lock, and acts on what it finds:
//
//	the key     the master     only node                               one of several nodes
//	exists      any            the watch goes on                       the same
//	is gone     the same one   the lock is lost, as after break        a renewal decides, and tops the key up
//	is gone     another one    the lock is lost, and has a stand-in    the same

// A Keeper renews a lock. Its methods are safe for concurrent use, and are called without any mutex.
type Keeper interface {
	// Works reports whether the work still needs the key, even if the lock is lost.
	Works() bool

	// Record takes note of a loss. When it returns, the work is cancelled.
	Record(Extension)

	// RenewNow makes the next renewal due at once.
	RenewNow()
}

// A ward is the key of a held lock on one node.
type ward struct {
	entry  node.Entry
	lease  *Lease
	node   *node.Node
	ctx    context.Context // has the values of the call
	keeper Keeper          // nil unless the lock is renewed

	// These fields are copied, because the program may change the settings between two calls.
	request    request.Spec  // the extension from which the other requests derive
	values     *owner.Source // nil unless the lock may have a stand-in
	keepsValue bool          // the stand-in has the value of the lock

	// The mu of the lease guards these fields.
	server string         // the master that last had the key
	job    *node.TopUpJob // runs examine; nil before the first doubt
}

var _ node.Ward = (*ward)(nil)

// Watch adds the held lock to the heartbeat of its client until the lock ends, if the holder can act on a loss. The requests
// carry the values of ctx. The keeper is nil unless the lock is renewed. Watch sends nothing, and must be called at most once.
func (l *Lease) Watch(ctx context.Context, keeper Keeper) {
	k := l.lock
	l.watchIfLong(ctx, k.Expiry)
	defends := l.defends()
	notices := keeper != nil && (len(k.Nodes.All) == 1 || k.Watchful)
	if k.Pause() == 0 || !defends && !notices {
		return
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	if l.unwatched { // a hook or another goroutine has called Unlock
		return
	}
	l.wards = make([]ward, 0, len(k.Nodes.All)) // the heartbeat points into this array
	for _, n := range k.Nodes.All {
		latest, mayTell := n.Restarts.Latest(time.Now())
		if !mayTell {
			continue
		}
		l.wards = append(l.wards, ward{lease: l, node: n, ctx: ctx, keeper: keeper, request: l.topUpRequest(k.Expiry)})
		w := &l.wards[len(l.wards)-1]
		w.server = cmp.Or(l.server, latest)
		if defends {
			w.values, w.keepsValue = k.Values, k.CountsRestoredKeys()
		}
		w.entry.Ward = w
		if keeper == nil { // otherwise, the heartbeat must find the loss, and stop the work
			w.entry.Value = l.Value()
		}
		n.Heartbeat.Add(&w.entry, w.server)
	}
}

// defends reports whether l may have a stand-in. Another process may have released a lock with a long expiry, a generated value
// or a given value, and the stand-in would then block that lock. A takeover does not learn its server.
func (l *Lease) defends() bool {
	return l.server != "" && l.lock.Expiry <= restart.MaxPause && !l.lock.GeneratesValues()
}

// Unwatch ends the watch for good. It reports whether l has a stand-in, which is then no longer renewed.
func (l *Lease) Unwatch() (hasStandIn bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.unwatch()
	return l.standIn != nil && l.stage != released
}

// unwatch implements Unwatch. The caller holds mu.
func (l *Lease) unwatch() {
	l.unwatched = true
	for i := range l.wards {
		w := &l.wards[i]
		w.node.Heartbeat.Remove(&w.entry)
		w.job.Stop()
	}
	l.dormant.forget()
	l.dormant = nil
	l.wards = nil // the Mutex must not keep the caller's context alive
}

// doubt makes the wards examine their keys, because an extension from the given time has found the lock lost.
func (l *Lease) doubt(start time.Time) {
	l.mu.Lock()
	l.wanted = start
	wards := l.wards
	l.mu.Unlock()
	for i := range wards {
		wards[i].Doubt()
	}
}

// Over implements [node.Ward].
func (w *ward) Over() bool { return w.left() < time.Millisecond }

// left returns how long the key must still last. If it is no longer needed, left ends the watch.
func (w *ward) left() time.Duration {
	works := w.keeper != nil && w.keeper.Works()
	l := w.lease
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.now()
	if works {
		l.wanted = now
	}
	left := w.request.Expiry - min(now.Sub(l.since), now.Sub(l.wanted))
	if l.unwatched || left < time.Millisecond {
		l.unwatch()
		return 0
	}
	return left
}

// Read implements [node.Ward]. It also renews a stand-in.
func (w *ward) Read() (protocol.Answer, error) {
	if w.node.Congested() {
		return protocol.Answer{}, pool.ErrNotSent
	}
	return w.read(false)
}

// read implements Read. With lengthens, the key of the lock then lasts as long as it is needed.
func (w *ward) read(lengthens bool) (protocol.Answer, error) {
	ctx := context.WithoutCancel(w.ctx)
	valid := w.lease.Valid()
	if valid { // afterwards, the watch can last for long, and only a command finds out whether the client is closed
		if err := w.node.Down(ctx); err != nil {
			return protocol.Answer{}, err
		}
	}
	q := w.request.Reading().Identifying()
	if s := w.lease.currentStandIn(); s != nil {
		q = q.Of(s.lease.Value()).Lengthening(w.left())
	} else if lengthens {
		q = q.Lengthening(w.left())
	}
	return w.node.SendBeside(ctx, &q, valid)
}

// Forget implements [node.Ward]. The ward ends with its lock.
func (w *ward) Forget() {}

// Doubt implements [node.Ward]. The queue of the top-ups limits how many wards examine their keys at a time.
func (w *ward) Doubt() {
	w.lease.mu.Lock()
	defer w.lease.mu.Unlock()
	w.job.Stop()
	if !w.lease.unwatched {
		w.job = w.node.Examine(w.examine)
	}
}

// examine implements [node.Attempt] for a key that is in doubt.
func (w *ward) examine(node.Role) (node.Progress, time.Duration) {
	if w.Over() {
		return node.Obsolete, 0
	}
	asked := w.lease.now()
	known := w.master() // read first, because an overlapping attempt can set the key on a new master meanwhile

	// Exclusion: a new master may have missed the latest extension, so that its key would expire during the work.
	a, err := w.read(w.values != nil)
	switch {
	case errors.Is(err, pool.ErrClientClosed):
		return node.Obsolete, 0
	case err != nil:
		return node.Failed, 0
	case a.State == protocol.Yes:
	case !w.node.Only:
		w.keeper.RenewNow()
	case a.Server == known || w.values == nil:
		w.lease.Unwatch()
		w.stopWork(lossOf(a.State, 0))
		return node.Complete, 0
	case w.keepsValue && w.lease.extendedSince(asked): // that extension has set the key
		return node.Occupied, 0
	default:
		return w.defend(a)
	}

	w.follow(a.Server)
	if w.lease.currentStandIn() != nil {
		return node.Occupied, w.request.Expiry / standInRenewals
	}
	return node.Complete, 0
}

// master returns the master that last had the key.
func (w *ward) master() string {
	w.lease.mu.Lock()
	defer w.lease.mu.Unlock()
	return w.server
}

// follow makes the heartbeat read the key on the given master.
func (w *ward) follow(server string) {
	w.lease.mu.Lock()
	defer w.lease.mu.Unlock()
	w.server = server
	if w.node.Only {
		w.lease.server = server
	}
	if !w.lease.unwatched {
		w.node.Heartbeat.Add(&w.entry, server)
	}
}

// stopWork tells the keeper of a loss. Without a keeper, the next call finds that loss.
func (w *ward) stopWork(loss *Failure) {
	if w.keeper != nil {
		w.keeper.Record(Extension{Failure: loss, Gone: true})
	}
}

// lossOf returns the failure of a lock whose only node has answered with the given state.
func lossOf(found protocol.State, detail Reason) *Failure {
	if found == protocol.Other {
		return &Failure{Reason: Lost, Detail: detail, Nodes: []Refusal{{Err: dropin.ErrOther}}, Outvoted: true, OtherQuorum: true}
	}
	return &Failure{Reason: Lost, Detail: detail, Nodes: []Refusal{{Err: dropin.ErrAbsent}}}
}
