// Package status reports the holders of locks, and the clients that wait for them.
package status

import (
	"context"
	"time"

	"github.com/redlatch/redlatch/cmd/redlatch/internal/servers"
	"github.com/redlatch/redlatch/cmd/redlatch/internal/wording"
	"github.com/redlatch/redlatch/internal/owner"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/quorum"
)

// A Verdict is the state of a lock, derived from the answers of all servers.
type Verdict string

const (
	Held      Verdict = "held"      // the same client holds the lock on a quorum of the servers
	Free      Verdict = "free"      // the lock is free on a quorum of the servers
	Undecided Verdict = "undecided" // the servers disagree, for example because clients are competing for the lock
	Unknown   Verdict = "unknown"   // too few servers have answered to form a quorum
)

// A Lock is the state of a lock.
type Lock struct {
	Name     string   `json:"name"`
	Verdict  Verdict  `json:"verdict"`
	Owner    string   `json:"owner,omitempty"` // the value of the key, which identifies the holder
	Retained bool     `json:"retained"`        // the holder is done, but WithMinHold keeps the lock taken
	TTL      TTL      `json:"left_ms,omitempty"`
	Nodes    []Node   `json:"nodes"`
	Queue    []Waiter `json:"queue"` // the front of the wait queue, from the server whose queue is longest
	Waiting  int      `json:"waiting"`
	Line     []Waiter `json:"line"` // the same as Queue, for scripts that were written for release 0.1.0
}

// A Node is the answer of one server.
type Node struct {
	Server string `json:"server"`
	Error  string `json:"error,omitempty"`
	Held   bool   `json:"held"`
	Owner  string `json:"owner,omitempty"` // the value of the key on this server
	TTL    TTL    `json:"left_ms,omitempty"`
}

// A Waiter is a client that waits for the lock.
type Waiter struct {
	Owner  string `json:"owner"`
	Waited int64  `json:"waited_ms"`
}

// Query asks all servers for the state of a lock. [servers.Ask] describes how long it waits.
func Query(ctx context.Context, c *servers.Configuration, name string) Lock {
	request := func(ctx context.Context, s *servers.Server, timeout time.Duration) (pool.Record, error) {
		return s.Records().Record(ctx, timeout, name)
	}
	return lockOf(c, name, servers.Ask(ctx, c, request, func(replies []servers.Reply[pool.Record]) bool {
		verdict := lockOf(c, name, replies).Verdict
		return verdict == Held || verdict == Free
	}))
}

// lockOf derives the state of a lock from the replies of the servers.
func lockOf(c *servers.Configuration, name string, replies []servers.Reply[pool.Record]) Lock {
	records := make([]pool.Record, len(c.Servers))
	l := Lock{Name: name, Nodes: make([]Node, len(c.Servers)), Queue: []Waiter{}}
	for i, reply := range replies {
		r := reply.Value
		records[i], l.Nodes[i] = r, Node{Server: c.Servers[i].Name, Held: r.Held, Owner: r.Owner, TTL: ttlOf(r)}
		if reply.Err != nil {
			l.Nodes[i].Error = servers.ErrorText(reply.Err)
		}
	}
	l.evaluate(records, c.Rule())
	for _, r := range records {
		if r.Waiting <= l.Waiting {
			continue
		}
		l.Waiting, l.Queue = r.Waiting, nil
		for _, w := range r.Queue {
			l.Queue = append(l.Queue, Waiter{w.Value, w.Waited.Milliseconds()})
		}
	}
	l.Line = l.Queue
	return l
}

// evaluate derives l.Verdict from the servers' answers. If the lock is held, it also records the holder.
func (l *Lock) evaluate(records []pool.Record, rule quorum.Rule) {
	type answer struct {
		held  bool
		owner string
	}
	votes := make(map[answer]quorum.Set)
	var answered quorum.Set
	for i, r := range records {
		if l.Nodes[i].Error != "" {
			continue
		}
		answered = answered.With(i)
		a := answer{r.Held, r.Owner}
		votes[a] = votes[a].With(i)
	}
	l.Verdict = Undecided
	if rule.Judge(quorum.Votes{Yes: answered}) != quorum.Won {
		l.Verdict = Unknown
	}
	for a, nodes := range votes {
		switch {
		case rule.Judge(quorum.Votes{Yes: nodes}) != quorum.Won:
		case a.held:
			l.Verdict, l.Owner, l.TTL = Held, a.owner, l.ttlOn(nodes, rule)
			l.Retained = owner.IsRetained(a.owner)
		default:
			l.Verdict = Free
		}
	}
}

// ttlOn returns how much longer the lock's key will exist on a quorum of the servers.
func (l *Lock) ttlOn(nodes quorum.Set, rule quorum.Rule) TTL {
	longest := TTL(0)
	for _, i := range nodes.Nodes() {
		ttl, keeping := l.Nodes[i].TTL, quorum.Set(0)
		for _, j := range nodes.Nodes() {
			if l.Nodes[j].TTL.longerThan(ttl) || l.Nodes[j].TTL == ttl {
				keeping = keeping.With(j)
			}
		}
		if rule.Judge(quorum.Votes{Yes: keeping}) == quorum.Won && ttl.longerThan(longest) {
			longest = ttl
		}
	}
	return longest
}

// A TTL is the time until a key expires, in milliseconds. It is 0 if the server has not reported the time, and NoExpiry
// if the key does not expire.
type TTL int64

// NoExpiry is the TTL of a key that does not expire.
const NoExpiry TTL = -1

func ttlOf(r pool.Record) TTL {
	if r.TTL == pool.NoExpiry {
		return NoExpiry
	}
	return TTL(r.TTL.Milliseconds())
}

func (l TTL) longerThan(other TTL) bool { return other != NoExpiry && (l == NoExpiry || l > other) }

// Duration converts l to a time.Duration. Do not call it for NoExpiry.
func (l TTL) Duration() time.Duration { return time.Duration(l) * time.Millisecond }

// String returns a text such as "12.3s left".
func (l TTL) String() string {
	switch l {
	case 0:
		return "expiry unknown"
	case NoExpiry:
		return "never expires"
	}
	return wording.Duration(l.Duration()) + " left"
}
