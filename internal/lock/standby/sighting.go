package standby

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/redlatch/redlatch/internal/dropin"
	"github.com/redlatch/redlatch/internal/lock/lease"
	"github.com/redlatch/redlatch/internal/lock/line"
	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/internal/owner"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/reworded"
	"github.com/redlatch/redlatch/internal/survey"
	"github.com/redlatch/redlatch/quorum"
)

// A sighting is what one poll has found on the nodes that have not granted the lock.
type sighting struct {
	keys   []key // by node
	failed quorum.Set
	silent quorum.Set // the failed nodes that have not even refused the lock
	polled time.Time  // when the poll began
	ended  time.Time  // when its try returned
}

// A key is the key of the lock on one node.
type key struct {
	value  string        // empty if the node has no key, or has not told
	ttl    time.Duration // not positive if the end of the key is unknown
	server string        // see [protocol.Answer]
	read   time.Time     // after the node has measured ttl
}

// covers reports whether k is a success for a call that began at the given time. No clocks of two machines are compared.
func (k key) covers(began time.Time) bool {
	if !owner.IsRetained(k.value) {
		return false
	}
	return k.ttl <= 0 || k.read.Sub(began)+k.ttl > owner.Tail(k.value)
}

// read returns the keys that have made the try from the time polled fail with f.
func (s *Standby) read(ctx context.Context, f *lease.Failure, polled time.Time) sighting {
	now := s.call.Lock.Machine.Now()
	found := sighting{keys: make([]key, len(s.call.Lock.Nodes.All)), polled: polled, ended: now}
	var unclear quorum.Set
	for _, r := range f.Nodes {
		taken, refused := r.Err == dropin.ErrOther, request.Refused(r.Err)
		if !taken {
			found.failed = found.failed.With(r.Node)
		}
		if !taken && !refused {
			found.silent = found.silent.With(r.Node)
		}
		k := key{value: r.Owner, ttl: r.TTL, server: r.Server, read: now}
		found.keys[r.Node] = k

		atOnce := k
		atOnce.read = polled
		switch {
		case refused, // as in the pause after a restart; the key might expire unseen
			taken && r.TTL == 0, // a pool of redsync may not tell the holder, or its time to live
			k.covers(s.call.Began) != atOnce.covers(s.call.Began): // the try may have waited for another node
			unclear = unclear.With(r.Node)
		}
	}
	if unclear != 0 {
		s.readAgain(ctx, unclear, found.keys)
	}
	return found
}

// readAgain asks the given nodes for their keys. After an error, the next poll tries again.
func (s *Standby) readAgain(ctx context.Context, nodes quorum.Set, keys []key) {
	k, reader := s.call.Lock, s.call.Reader
	ctx, cancel := context.WithTimeout(ctx, reader.Limits.QuorumTimeout) // a pool may ignore its timeouts
	defer cancel()
	told := slices.Clone(keys)
	for _, i := range nodes.Nodes() {
		keys[i] = key{server: keys[i].server}
	}
	read := func(ctx context.Context, i int) (protocol.Answer, error) {
		return reader.Holder(ctx, k.Nodes.All[i], k.Key)
	}
	for i, reply := range survey.Each(ctx, nodes, reader.Background.Go, read) {
		switch {
		case reply.Err == nil:
			keys[i].value = reply.Value.Owner
			keys[i].ttl = reply.Value.TTL
			keys[i].read = k.Machine.Now()
		case told[i].ttl == 0 && isForbidden(reply.Err, k.Key): // without the right to PTTL, the value is all that a call can learn
			keys[i] = told[i]
		}
	}
}

// isForbidden reports whether the server refuses all reads of the key like the one that has failed with err.
func isForbidden(err error, key string) bool {
	if quoted := reworded.Refusal(err, key); strings.Contains(quoted, "'pttl'") { // a circuit breaker quotes other commands too
		err = &protocol.ServerError{Message: quoted}
	}
	_, permanent := protocol.Remedy(err)
	return permanent && request.Refused(err)
}

// where returns the nodes that have a key of the given kind.
func (found sighting) where(is func(key) bool) (nodes quorum.Set) {
	for i, k := range found.keys {
		if k.value != "" && is(k) {
			nodes = nodes.With(i)
		}
	}
	return nodes
}

// leavesNoQuorum reports whether there are such nodes, and the other working nodes are no quorum.
func (found sighting) leavesNoQuorum(nodes quorum.Set, rule quorum.Rule) bool {
	return nodes != 0 && survey.Blocks(rule, nodes|found.failed)
}

// prevails reports whether the keys on the given nodes keep the lock taken, and the other keys cannot. They need not be a quorum,
// because their holder may not know the new nodes of a change yet.
func (found sighting) prevails(nodes quorum.Set, rule quorum.Rule) bool {
	occupied := found.failed | found.where(func(key) bool { return true })
	return survey.Blocks(rule, nodes) && !survey.Blocks(rule, occupied&^nodes)
}

// lasts returns how much longer a quorum of the given nodes has its keys, or 0 if that is unknown. A minority may have missed
// the latest renewal, or may be alone in having received it.
func (found sighting) lasts(nodes quorum.Set, rule quorum.Rule) (longest time.Duration) {
	for _, i := range nodes.Nodes() {
		ttl := found.keys[i].ttl
		lasting := nodes & found.where(func(k key) bool { return k.ttl >= ttl })
		if rule.Judge(quorum.Votes{Yes: lasting}) == quorum.Won {
			longest = max(longest, ttl)
		}
	}
	return longest
}

// outlasts reports whether the lock is taken for longer than the expiry, but not retained. Beside a replica that runs the job, a
// long key on a minority is only a leftover.
func (found sighting) outlasts(expiry time.Duration, rule quorum.Rule) bool {
	held := found.where(func(k key) bool { return !owner.IsRetained(k.value) })
	long := held & found.where(func(k key) bool { return k.ttl > expiry })
	if long == held {
		return found.leavesNoQuorum(long, rule)
	}
	return survey.Blocks(rule, long)
}

// following returns the nodes on which a later tick has replaced a success of h that covered a call from the given time. To have
// seen h does not suffice, because a failover can bring back the key of a holder that has finished.
func (found sighting) following(h holder, began time.Time) quorum.Set {
	seenAfter := h.seen.Sub(began)
	return found.where(func(k key) bool { return owner.Follows(k.value, h.value) && seenAfter > owner.PassedAtMost(k.value) })
}

// replaceable returns a retained key that does not cover a call from the given time, if there is one. It leaves the key of a node
// that grants no lock to the standbys that wait for it.
func (found sighting) replaceable(began time.Time) line.Finished {
	earlier := found.where(func(k key) bool { return owner.IsRetained(k.value) && !k.covers(began) })
	nodes := (earlier &^ found.failed).Nodes()
	if len(nodes) == 0 {
		return line.Finished{}
	}
	k := found.keys[nodes[0]]
	return line.Finished{Value: k.value, Passed: owner.Tail(k.value) - k.ttl}
}

// retained describes the retained key that lasts longest on the given nodes.
func (found sighting) retained(nodes quorum.Set) lease.RetainedKey {
	r := lease.RetainedKey{Nodes: nodes, Servers: make([]string, len(found.keys))}
	for i, k := range found.keys {
		r.Servers[i] = k.server
		if ends := found.polled.Add(k.ttl); nodes.Has(i) && ends.After(r.Ends) {
			r.Value = k.value
			r.Ends = ends
		}
	}
	return r
}
