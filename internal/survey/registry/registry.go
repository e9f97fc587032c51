// Package registry finds clients that use the same lock servers with a conflicting configuration. Such clients could
// hold the same lock at the same time.
//
// Invariant: if a client uses a single server, this package only reads from that server. It writes there only when it
// finds that a client with a different configuration has registered.
package registry

import (
	"context"
	"crypto/rand"
	"slices"
	"strings"
	"time"

	"github.com/redlatch/redlatch/internal/message"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/survey"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/quorum"
)

const (
	// interval is the shortest time between two registrations of one client.
	interval = time.Minute

	// ttl is the time after which a server forgets a registration. A client that is in use registers again every
	// minute, so it stays registered even if two registrations in a row fail. An upgrade to other servers has three
	// steps, and the configurations of the first and third conflict. The check before the third step fails until the
	// registrations of the first step have expired.
	ttl = 3 * time.Minute

	// reportInterval is the time after which the same conflict is reported again.
	reportInterval = 10 * time.Minute

	// maxNames is the maximum number of names that a Registry remembers for each node.
	maxNames = 8

	// nameLength is the number of characters in a node's name. Its 60 random bits keep the names of different servers apart,
	// and the name is still short enough for a report.
	nameLength = 12
)

// A Registry registers the configuration of one client on its nodes, and reads the configurations of other clients
// there. All Registries with the same rule and the same Redis clients count as one client. A Registry is safe for
// concurrent use.
type Registry struct {
	rule         quorum.Rule
	nodes        []protocol.Registrar // empty unless all nodes support registrations
	unresponsive func(node int) bool
	start        func(task func())

	*history
}

// A Conflict is a configuration of other clients that conflicts with the Registry's own. Clients with the two
// configurations can hold the same lock at the same time.
type Conflict struct {
	Node          int          // the node on which the configuration was found
	Configuration message.Func // see Directory.Text
}

// New returns the Registry of a client that uses the given pools and their clients. The rule defines which sets of nodes form a quorum.
// The first callback reports whether a node is currently unresponsive, and the second runs a task in a new goroutine.
//
// If any pool is not a [protocol.Registrar], the Registry registers nothing. A registration must list the names of all
// nodes, and only a Registrar can report its name.
func New(rule quorum.Rule, pools []pool.Pool, clients []*Histories, unresponsive func(node int) bool, start func(task func())) *Registry {
	r := &Registry{
		rule: rule, nodes: make([]protocol.Registrar, 0, len(pools)), unresponsive: unresponsive, start: start,
		history: historyOf(rule, clients),
	}
	for _, p := range pools {
		registrar, ok := p.(protocol.Registrar)
		if !ok {
			r.nodes = nil
			break
		}
		r.nodes = append(r.nodes, registrar)
	}
	return r
}

// Due reports whether the caller should call [Registry.Register]. Call Due whenever a lock was acquired or extended. It
// returns true at most once a minute. With a single node, the first call returns false, which spares short-lived
// programs the extra commands.
//
// The flag tells whether the caller can report conflicts. Such a caller ignores the registrations of other callers.
func (r *Registry) Due(now time.Time, reports bool) bool {
	clock := &r.last
	if reports {
		clock = &r.lastReporting
	}
	last, at := clock.Load(), now.UnixNano()
	if len(r.nodes) == 0 || !due(last, at) || !clock.CompareAndSwap(last, at) {
		return false
	}
	r.last.Store(at)
	return last != 0 || len(r.nodes) > 1
}

// due reports whether at least one interval has passed between the two times, which are in Unix nanoseconds.
func due(last, now int64) bool {
	return now-last >= int64(interval) || now < last // now < last: the clock was set back
}

// Register registers the configuration on every node, and returns the conflicts that it finds there. It leaves out
// conflicts that were reported recently, and all conflicts unless the caller reports them. It blocks until all nodes
// have answered or ctx ends.
//
// With a single node, Register registers the configuration only if another configuration is already registered there.
func (r *Registry) Register(ctx context.Context, reports bool) []Conflict {
	// Ask for the names of the nodes first. If the configuration contained outdated names, other clients would report
	// it as a conflict.
	registered := r.ask(ctx, "")
	r.recordNames(registered)
	if own := r.text(); own != "" && (len(r.nodes) > 1 || inUse(registered[0], own)) {
		r.ask(ctx, own)
	}
	if !reports {
		return nil
	}
	return r.conflicts(registered)
}

// inUse reports whether any client has registered a configuration other than the given one.
func inUse(registered protocol.Registrations, own string) bool {
	return slices.ContainsFunc(registered.Configurations, func(text string) bool { return text != own })
}

// ask registers the configuration text on every node. If text is empty, it registers nothing. It returns the
// registrations on each node. If a node fails, or does not answer before ctx ends, its element in the result is empty.
func (r *Registry) ask(ctx context.Context, text string) []protocol.Registrations {
	var idle quorum.Set
	for i := range r.nodes {
		if !r.unresponsive(i) && r.asking[i].CompareAndSwap(false, true) {
			idle = idle.With(i)
		}
	}
	register := func(ctx context.Context, i int) (protocol.Registrations, error) {
		defer r.asking[i].Store(false)
		return r.nodes[i].Register(ctx, r.registration(i, text))
	}
	registered := make([]protocol.Registrations, len(r.nodes))
	for i, reply := range survey.Each(ctx, idle, r.start, register) {
		registered[i] = reply.Value
	}
	return registered
}

// registration returns the request that registers text on node i. The request includes a name, which the node adopts if
// it has none yet. If text is empty, and there is only one node, the request only reads the registrations.
func (r *Registry) registration(i int, text string) protocol.Registration {
	if text == "" && len(r.nodes) == 1 {
		return protocol.Registration{}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.names[i]) == 0 {
		return protocol.Registration{Configuration: text, TTL: ttl, Name: strings.ToLower(rand.Text()[:nameLength])}
	}
	// Send the name that we remember, so that a node that has lost its data gets the same name back.
	return protocol.Registration{Configuration: text, TTL: ttl, Name: r.names[i][0], Known: true}
}

// text formats this client's configuration, and refers to each node by its name. The result is empty if a node has no
// name, or if two nodes have the same name.
func (r *Registry) text() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	current := make([]string, len(r.names))
	for i, names := range r.names {
		if len(names) == 0 || slices.Contains(current, names[0]) {
			return ""
		}
		current[i] = names[0]
	}
	return r.rule.Text(current)
}

// conflicts returns the conflicts among the given registrations. It leaves out conflicts that were reported recently.
func (r *Registry) conflicts(registered []protocol.Registrations) []Conflict {
	directory := NewDirectory(r.rule, r.Names(), registered)
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	for text, at := range r.reported {
		if now.Sub(at) >= reportInterval {
			delete(r.reported, text)
		}
	}
	var found []Conflict
	for i, node := range registered {
		for _, text := range node.Configurations {
			if _, recently := r.reported[text]; recently || directory.Compare(text) != Conflicting {
				continue
			}
			if r.reported == nil {
				r.reported = make(map[string]time.Time)
			}
			r.reported[text] = now
			found = append(found, Conflict{i, func(s message.Style) string { return directory.word(s, text) }})
		}
	}
	return found
}
