package node

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/redlatch/redlatch/internal/scope"
	"github.com/redlatch/redlatch/pool"
)

const (
	// A failed release is retried after minBackoff. The delay doubles with each failure, up to maxBackoff.
	minBackoff = 50 * time.Millisecond
	maxBackoff = time.Second

	// When a hung node recovers, it might still run an acquire request that it received earlier. The new key then lasts
	// for the whole expiry. The release therefore stays pending while the node is unresponsive, but for no longer than
	// the expiry plus maxUnresponsive.
	maxUnresponsive = time.Minute

	// A release request can reach the server before the acquire request that was sent ahead of it. The acquire request
	// is then assumed to arrive within the duration Reordered.
	Reordered = 5 * time.Millisecond

	// maxReleases is the maximum number of pending releases for a node. If there are more, the oldest release is
	// dropped, and its key remains until it expires.
	maxReleases = 1 << 15

	// While a node answers, it receives one further release at a time for each perSender pending releases, up to
	// maxSenders. Otherwise, the keys of many calls would outlast an outage by a round trip each.
	perSender  = 64
	maxSenders = 32

	// A release that removes a client from a wait queue counts as queueWeight releases. Until it arrives, the lock can be
	// reserved for that client. If clients gave up faster than they left the queue, the lock would stay idle.
	queueWeight = 16
)

// Confirmations is how many times a node must confirm that a key is gone before the key counts as released.
type Confirmations int

const (
	// Once requires one confirmation, which is enough if the node has answered the acquire request.
	Once Confirmations = 1
	// Twice requires the last two confirmations of Thrice.
	Twice Confirmations = 2
	// Thrice requires three confirmations. It is used if the node has not answered the acquire request, and so might
	// still set the key after the first release. The second release follows shortly, in case the requests arrived out
	// of order. The third follows a node timeout later, in case the node is slow.
	Thrice Confirmations = 3
)

// CleansUp reports whether req is a release, or removes a client from the wait queue of permits. Both are owed to the node
// until it confirms them, and both are called releases here.
func CleansUp(req *pool.Request) bool {
	return req.Op == pool.Release || (req.Permits != nil && req.Permits.Leave && req.Again)
}

// Found reports whether the answer to a release shows that an earlier request with its value has arrived. The wait queue of
// permits does not tell whether it had an entry to remove.
func Found(a pool.Answer) bool { return a.State == pool.Yes && a.Permits == nil }

// A Pending is a release request for [Node.Release]. No later lock may have its value.
type Pending struct {
	pool.Request
	Final bool // once the node has found and released the key, the request is not repeated
}

// A release is a request to delete a key that is retried until the node confirms it.
type release struct {
	node    *Node           // sends the release
	ctx     context.Context // has the values of the caller's context, from which the client may derive the key
	req     pool.Request
	final   bool          // see Pending.Final
	due     time.Time     // when to send it
	until   time.Time     // when the key is sure to have expired; see release.expired
	last    time.Time     // when the release is dropped in any case
	backoff time.Duration // the delay after the latest failure
	times   Confirmations // how many confirmations are still needed

	awaited chan struct{} // closed when a call need not wait any longer; nil afterwards, or if no call waits
}

// expired reports whether the release is no longer needed, or has failed for too long.
func (r *release) expired(now time.Time) bool {
	// A client's entry in the wait queue outlives the key. If the release removes such an entry, keep it until it has
	// failed several times. Otherwise, a release that was stuck behind others could be dropped without being sent.
	late := r.req.Again && r.backoff < maxBackoff
	return !now.Before(r.last) || (!now.Before(r.until) && !late)
}

// compare orders releases by the time at which they are due. If both are due at the same time, the release with the
// lower value is sent first, so the order does not depend on the order of the calls.
func (r *release) compare(other *release) int {
	if c := r.due.Compare(other.due); c != 0 {
		return c
	}
	return strings.Compare(r.req.Value, other.req.Value)
}

// merge combines the release with an earlier release that has the same request.
func (r *release) merge(earlier *release) {
	r.req.Reused, r.times = true, max(r.times, earlier.times)
}

// Release sends req in the background once the given delay has passed and the node can be reached. It repeats req until
// the node has confirmed the release the given number of times, or the key has expired. Each attempt carries the values
// of ctx, but is not cancelled with ctx.
func (n *Node) Release(ctx context.Context, req Pending, times Confirmations, after time.Duration) {
	r := n.newRelease(ctx, req, times, after)
	n.mu.Lock()
	defer n.mu.Unlock()
	if i := n.sameRelease(r); i >= 0 { // for example, after a second Unlock
		r.merge(n.releases[i])
		n.releases = slices.Delete(n.releases, i, i+1)
	}
	if len(n.releases) >= maxReleases {
		n.releases = slices.Delete(n.releases, 0, 1)
	}
	n.releases = append(n.releases, r)
	n.maintain()
}

// ReleaseNow is like Release, but the first attempt does not wait for other pending releases, and is a cleanup of the
// call: see [scope.AwaitCleanup]. If the node is already silent, ReleaseNow is the same as Release.
func (n *Node) ReleaseNow(ctx context.Context, req Pending, times Confirmations) {
	limit := n.Linger(ForCleanup, req.Timeout)
	if limit == 0 {
		n.Release(ctx, req, times, 0)
		return
	}
	r := n.newRelease(ctx, req, times, 0)
	r.awaited = make(chan struct{})
	scope.AddCleanup(ctx, r.awaited, limit)
	n.background.Go(func() { n.retry(r) })
}

// newRelease returns the release for the arguments of Release.
func (n *Node) newRelease(ctx context.Context, req Pending, times Confirmations, after time.Duration) *release {
	n.address(&req.Request)
	now := time.Now()
	return &release{
		node:  n,
		ctx:   context.WithoutCancel(ctx),
		req:   req.Request,
		final: req.Final,
		due:   now.Add(after),
		until: now.Add(req.Expiry).Add(silenceLasts), // two additions, because the sum of the durations could overflow
		last:  now.Add(req.Expiry).Add(maxUnresponsive),
		times: times,
	}
}

// sameRelease returns the index of a pending release with the same Node and request, or -1. The caller holds mu.
func (n *Node) sameRelease(r *release) int {
	req := r.req
	return slices.IndexFunc(n.releases, func(other *release) bool {
		req.Reused = other.req.Reused
		return other.req.Value == req.Value && other.req == req && other.node == n
	})
}

// takeDue removes the releases that must be sent now from s.releases, and returns them. If none is due, it returns the time
// until the next one, or 0 if there is no next one. The caller holds mu.
func (s *Server) takeDue(now time.Time) (due []*release, wait time.Duration) {
	room := 1
	if s.confirming {
		room = min(1+s.backlog()/perSender, maxSenders)
	}
	if len(s.releases) > 0 && s.releases[0].node.poolSize > 0 { // leave half of the connections to the program
		room = min(room, max(1, s.releases[0].node.poolSize/2))
	}
	for _, r := range s.releases {
		if len(due) < room || r.compare(due[room-1]) < 0 {
			due = append(due[:min(len(due), room-1)], r)
			slices.SortStableFunc(due, (*release).compare)
		}
	}
	if len(due) > 0 && due[0].due.After(now) {
		return nil, due[0].due.Sub(now)
	}
	due = slices.DeleteFunc(due, func(r *release) bool { return r.due.After(now) })
	for _, r := range due {
		i := slices.Index(s.releases, r)
		s.releases = slices.Delete(s.releases, i, i+1)
	}
	return due, 0
}

// backlog returns the number of pending releases, weighted by their urgency. The caller holds mu.
func (s *Server) backlog() (sum int) {
	for _, r := range s.releases {
		if sum++; r.req.Again {
			sum += queueWeight - 1
		}
	}
	return sum
}

// dropExpired removes the releases that are no longer needed, or have failed for too long. The caller holds mu.
func (s *Server) dropExpired(now time.Time) {
	s.releases = slices.DeleteFunc(s.releases, func(r *release) bool { return r.expired(now) })
}

// postpone extends the deadline of each pending release whose key the node might still set. The caller holds mu.
func (s *Server) postpone(now time.Time) {
	for _, r := range s.releases {
		if r.times > Once {
			r.until = now.Add(r.req.Expiry).Add(silenceLasts)
		}
	}
}

// retry sends a pending release. If the release is not complete after that, it stays pending. The result is the error of
// this attempt.
func (n *Node) retry(r *release) error {
	complete, err := n.attempt(r)
	now := time.Now()
	n.mu.Lock()
	defer n.mu.Unlock()
	n.confirming = err == nil
	if r.awaited != nil && (complete || err != nil || r.times <= Once) { // the last confirmation is a node timeout later
		close(r.awaited)
		r.awaited = nil
	}
	if !complete {
		n.keep(r)
		n.maintain()
	}
	if Unanswered(err) { // every request that the node has not answered may still take effect
		n.postpone(now)
	}
	return err
}

// attempt sends a pending release once, and reports whether the release is complete.
func (n *Node) attempt(r *release) (complete bool, err error) {
	req := Request{Request: r.req}
	req.Timeout = n.usualTimeout(req.Timeout)
	early := n.MayAcquire(req.Value) // read first, because the acquire can overtake this release
	a, err := n.send(r.ctx, &req)
	return r.recordAnswer(a, err, early, time.Now()) || n.Permanent(&r.req, err), err
}

// keep makes a release pending again. The caller holds mu.
func (n *Node) keep(r *release) {
	if i := n.sameRelease(r); i >= 0 { // another call has added the same release meanwhile
		n.releases[i].merge(r)
	} else {
		n.releases = append(n.releases, r)
	}
}

// recordAnswer records how the node has answered the release, and reports whether the release is complete. If the
// release is not complete, recordAnswer also sets the time of the next attempt. A release is early if the client library
// could still send its acquire afterwards.
func (r *release) recordAnswer(a pool.Answer, err error, early bool, now time.Time) bool {
	soon := min(Reordered, r.req.Timeout)
	switch {
	case r.final && err == nil && a.State == pool.Yes:
		return true
	case err != nil, a.Queued && !r.final: // the server may be loading, busy, or not yet a master
		r.backOff(now)
		return false
	case r.times <= Once, Found(a) && !r.req.Reused:
		r.backOff(now)
		return !early
	case Found(a): // other acquires of the value may still take effect
		r.due = now.Add(soon)
		return false
	}
	r.times--
	r.due = now.Add(r.req.Timeout)
	if r.times > Once {
		r.due = now.Add(soon)
	}
	return false
}

// backOff delays the next attempt for longer than the previous one.
func (r *release) backOff(now time.Time) {
	r.backoff = min(max(2*r.backoff, minBackoff), maxBackoff)
	r.due = now.Add(r.backoff)
}
