package redlatch

import (
	"slices"
	"time"

	"github.com/redlatch/redlatch/internal/lock/line"
	"github.com/redlatch/redlatch/internal/lock/node"
	"github.com/redlatch/redlatch/internal/lock/round"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/shared"
	"github.com/redlatch/redlatch/internal/survey/guard"
	"github.com/redlatch/redlatch/internal/survey/registry"
	"github.com/redlatch/redlatch/internal/traits"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/quorum"
)

// A clientState contains all that the Lockers over one Redis client share, so that a program can create a Locker for each
// request. It points to the Redis client only while it has work.
type clientState struct {
	server   node.Server
	line     line.Shared
	registry registry.Histories
	guard    guard.Client
}

var clients shared.Map[clientState]

// setNodes creates the Locker's nodes from a poolList, and connects them with the state of their clients.
func (l *Locker) setNodes(list *poolList, rule quorum.Rule) *Locker {
	count := len(list.clients)
	pools, lines, registries := make([]pool.Pool, count), make([]*line.Shared, count), make([]*registry.Histories, count)
	l.nodes.All = make([]*node.Node, count)
	for i, described := range list.clients {
		c := clients.Of(described.Underlying)
		n := node.New(described, &c.server, l.background)
		n.Only = count == 1
		l.nodes.Scopes = append(l.nodes.Scopes, &c.server.Keys)
		l.nodes.All[i] = n
		l.rehashes = l.rehashes || described.Rehashes
		if t, _ := traits.Of(described.Pool); t.Switches {
			l.switches = true
		}
		pools[i], lines[i], registries[i] = described.Pool, &c.line, &c.registry
		if inspector, ok := described.Pool.(protocol.Inspector); ok {
			l.guards.Nodes = append(l.guards.Nodes, guard.Node{Pool: inspector, ID: described.ID, Client: &c.guard})
		}
	}
	l.nodes.Rule = rule
	l.nodes.Direct = count == 1 && list.clients[0].Bounded
	l.line = line.New(&l.nodes, lines, l.closed)
	l.renewals.Nodes = &l.nodes
	l.renewals.Background = l.background
	l.poolSize = node.PoolSize(limitOfQuorum(&l.nodes, func(n *node.Node) int { return n.Connections }))
	l.polls.Open(l.poolSize.Askers())
	l.renewals.Gate.Limit = int(l.poolSize)
	l.renewals.Gate.UrgentLimit = func() int { return limitOfQuorum(&l.nodes, (*node.Node).UrgentRenewals) }
	l.registry = registry.New(rule, pools, registries, func(i int) bool {
		return l.nodes.All[i].Condition(time.Now(), l.defaults.terms.Timeout()) == node.Unresponsive
	}, l.background.Go)
	l.err = list.err
	if l.err == nil {
		l.configuration = rule.String()
	}
	return l
}

// limitOfQuorum returns how many commands a quorum of the nodes can have in progress at a time. The result and each node's
// limit are 0 if no limit is known.
func limitOfQuorum(nodes *round.Nodes, limitOf func(*node.Node) int) int {
	limits := make([]int, len(nodes.All))
	for i, n := range nodes.All {
		limits[i] = limitOf(n)
	}
	var full quorum.Set
	for _, limit := range slices.Sorted(slices.Values(limits)) {
		for i := range limits {
			if limit > 0 && limits[i] == limit {
				full = full.With(i)
			}
		}
		if nodes.Rule.Judge(quorum.Votes{No: full}) == quorum.Lost {
			return limit
		}
	}
	return 0
}
