package lease

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redlatch/redlatch/internal/lock/node"
	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/internal/owner"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/quorum"
)

// This file lets the slow heartbeat watch a dormant key, which lasts long without renewals. That is a retained key, or a lock with
// a long expiry. The reads keep a nearly full server from evicting the key as unused.
//
//	the key     the master     retained key              lock
//	exists      any            the watch goes on         the same
//	is gone     the same one   is forgotten              the same
//	is gone     another one    is set again              is forgotten

const (
	// A lock with a longer expiry is dormant. Other keys are renewed, or end, before a cache turns over.
	longLock = 30 * time.Second

	// noAnswer stands for the master of a node that has not answered a retention. It differs from every id.
	noAnswer = "?"
)

// A dormantKey is the key of one value on all nodes.
type dormantKey struct {
	lease   *Lease          // counts as held while the key is needed
	ctx     context.Context // has the values of the call, and never ends
	request request.Spec    // the extension from which the other requests derive
	wards   []dormantWard   // by node

	settled chan struct{} // closed when a quorum has the retained key, or can no longer receive it; nil for a lock

	mu    sync.Mutex
	votes quorum.Votes // the first result of each node; guarded by mu
	gone  quorum.Set   // the nodes whose master has dropped the key; guarded by mu
}

// A dormantWard is a dormantKey on one node.
type dormantWard struct {
	entry     node.Entry
	key       *dormantKey
	index     int
	node      *node.Node
	memory    *node.Memory
	lasts     bool // otherwise the watch ends when the node has the key
	forgotten atomic.Bool

	// server is the master that last had the key, or "" if that is unknown. The heartbeat and the examinations take turns,
	// and only the examinations use this field.
	server string
}

var _ node.DormantWard = (*dormantWard)(nil)

// newDormantKey returns the key of l, which nothing watches yet.
func (l *Lease) newDormantKey(ctx context.Context) *dormantKey {
	k := l.lock
	d := &dormantKey{lease: l, ctx: context.WithoutCancel(ctx), request: l.topUpRequest(k.Expiry)}
	d.wards = make([]dormantWard, len(k.Nodes.All))
	for i, n := range k.Nodes.All {
		latest, mayTell := n.Restarts.Latest(time.Now())
		w := &d.wards[i]
		w.entry = node.Entry{Ward: w, Dormant: true}
		w.key = d
		w.index = i
		w.node = n
		w.memory = &n.OtherKeys
		if k.Once {
			w.memory = &n.Jobs // so that a flood of other keys does not displace a job
		}
		w.lasts = mayTell && !k.Unguarded
		w.server = latest
	}
	return d
}

// watchIfLong lets the slow heartbeat read the key of the held lock l, which lasts for the given time without renewals.
func (l *Lease) watchIfLong(ctx context.Context, lasts time.Duration) {
	if lasts <= longLock {
		return
	}
	d := l.newDormantKey(ctx)
	l.mu.Lock()
	begins := !l.unwatched && l.dormant == nil
	if begins {
		l.dormant = d
	}
	server := l.server
	l.mu.Unlock()

	for i := range d.wards {
		w := &d.wards[i]
		w.server = cmp.Or(server, w.server)
		if begins && w.lasts {
			w.begin(false)
		}
	}
}

// forget ends the watch on all nodes. The receiver may be nil.
func (d *dormantKey) forget() {
	if d == nil {
		return
	}
	for i := range d.wards {
		d.wards[i].Forget()
	}
}

func (d *dormantKey) isRetained() bool { return d.settled != nil }

// isConfirmed reports whether a quorum has had the retained key.
func (d *dormantKey) isConfirmed() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.lease.lock.Nodes.Rule.Judge(d.votes) == quorum.Won
}

// vote records whether node i has the retained key, unless that is known.
func (d *dormantKey) vote(i int, has bool) {
	if !d.isRetained() {
		return
	}
	rule := d.lease.lock.Nodes.Rule
	d.mu.Lock()
	defer d.mu.Unlock()
	if rule.Judge(d.votes) != quorum.Pending || (d.votes.Yes | d.votes.No).Has(i) {
		return
	}
	d.votes.Cast(i, has)
	if rule.Judge(d.votes) != quorum.Pending {
		close(d.settled)
	}
}

// drop records that the master of node i has dropped the key. If no quorum is left, the key was deleted on purpose, so no node
// must receive it again.
func (d *dormantKey) drop(i int) {
	d.wards[i].Forget()
	d.mu.Lock()
	d.gone = d.gone.With(i)
	verdict := d.lease.lock.Nodes.Rule.Judge(quorum.Votes{No: d.gone})
	d.mu.Unlock()
	if verdict == quorum.Lost {
		d.forget()
	}
}

// begin begins the watch. With inDoubt, the key is examined at once.
func (w *dormantWard) begin(inDoubt bool) {
	switch {
	case !w.memory.Add(w):
		w.Forget()
	case inDoubt:
		w.Doubt()
	default:
		w.node.Heartbeat.Add(&w.entry, w.server)
	}
}

// needsMaster reports whether w must ask at once who has its retained key, because no acquire has told that. At the first heartbeat,
// a new master would look like a deletion.
func (w *dormantWard) needsMaster() bool {
	l := w.key.lease
	return w.server == "" && l.Until().Left(l.now()) > node.SlowBeat
}

// Identity implements [node.DormantWard].
func (w *dormantWard) Identity() node.Identity {
	return node.Identity{Name: w.key.request.Name, Value: w.key.request.Value}
}

// Forget implements [node.DormantWard].
func (w *dormantWard) Forget() {
	w.forgotten.Store(true)
	w.memory.Remove(w)
	w.node.Heartbeat.Remove(&w.entry)
	w.key.vote(w.index, false)
}

// Over implements [node.Ward].
func (w *dormantWard) Over() bool {
	if w.forgotten.Load() || w.node.Closed() || !w.key.lease.Holds() {
		w.Forget()
		return true
	}
	return false
}

// Read implements [node.Ward]. The answer also tells whether the master is nearly full.
func (w *dormantWard) Read() (protocol.Answer, error) {
	return w.read(w.key.request.Reading().CheckingMemory())
}

// read sends the check q, and asks who the master is.
func (w *dormantWard) read(q request.Spec) (protocol.Answer, error) {
	if w.node.Congested() {
		return protocol.Answer{}, pool.ErrNotSent
	}
	if err := w.node.Down(w.key.ctx); err != nil {
		return protocol.Answer{}, err
	}
	if w.lasts {
		q = q.Identifying()
	}
	return w.send(q)
}

func (w *dormantWard) send(q request.Spec) (protocol.Answer, error) {
	return w.node.SendBeside(w.key.ctx, &q, true)
}

// Doubt implements [node.Ward].
func (w *dormantWard) Doubt() { w.node.Examine(w.examine) }

// examine implements [node.Attempt] for a key that is in doubt. It is never repeated, because its failures would hold back the
// examinations of held locks. Instead, the ward returns to the heartbeat, where the next answer of another master doubts it again.
func (w *dormantWard) examine(node.Role) (node.Progress, time.Duration) {
	if w.Over() {
		return node.Obsolete, 0
	}
	a, err := w.read(w.key.request.Reading())
	switch {
	case err != nil:
		w.retry()
		return node.Obsolete, 0
	case a.State == protocol.Yes:
		w.follow(a.Server)
	case w.key.isRetained() && w.server != "" && w.server != a.Server:
		w.restore(a.Server)
	default:
		w.key.drop(w.index)
	}
	return node.Complete, 0
}

// restore sets the retained key on the given master, which lacks it.
//
// Exclusion: the key is no vote for any client, so it needs no quorum. It only keeps other clients out.
func (w *dormantWard) restore(server string) {
	l, q := w.key.lease, w.key.request
	left := l.Until().Left(l.now())
	ends := time.Now().Add(left)
	a, _ := w.send(q.Restoration().Expiring(left).Explaining()) // after an error, the answer is empty
	if owner.IsRetentionOf(q.Value, a.Owner) {                  // the master has missed only the retention
		a, _ = w.send(q.Replacement(a.Owner, ends))
	}

	switch other := a.Owner; {
	case a.State == protocol.Yes, other == q.Value:
		w.follow(server)
	case other == "", owner.IsOurs(other) && !owner.IsRetained(other): // an error and a holder both end
		w.retry()
	default: // another success, or the key of another program
		w.Forget()
	}
}

// retry returns the ward to the heartbeat, without any news.
func (w *dormantWard) retry() { w.node.Heartbeat.Add(&w.entry, w.server) }

// follow makes the heartbeat read the key on the given master, which has it.
func (w *dormantWard) follow(server string) {
	w.key.vote(w.index, true)
	if !w.lasts || server == "" {
		w.Forget()
		return
	}
	w.server = server
	w.node.Heartbeat.Add(&w.entry, server)
}
