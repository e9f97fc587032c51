package memory

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
)

var _ protocol.Registrar = (*Node)(nil)

// registrations contains the node's name and the configurations of its clients.
type registrations struct {
	name           string
	since          time.Time            // when the node was named; zero if Registration.Known was set
	ends           time.Time            // when the node loses its name
	configurations map[string]time.Time // the time at which each configuration expires
}

// Register is called by a Locker. It returns immediately.
func (n *Node) Register(ctx context.Context, m protocol.Registration) (protocol.Registrations, error) {
	if err := ctx.Err(); err != nil {
		return protocol.Registrations{}, protocol.NotSent(err)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	now := time.Now()
	k := &n.registrations
	if !now.Before(k.ends) {
		k.name = ""
	}
	if m.Name != "" {
		if k.name == "" {
			k.name, k.since = m.Name, now
			if m.Known {
				k.since = time.Time{}
			}
		}
		k.ends = now.Add(protocol.NameTTL)
	}
	maps.DeleteFunc(k.configurations, func(_ string, until time.Time) bool { return !now.Before(until) })
	if m.Configuration != "" {
		if k.configurations == nil {
			k.configurations = make(map[string]time.Time)
		}
		k.configurations[m.Configuration] = now.Add(m.TTL)
	}
	answer := protocol.Registrations{Name: k.name, Configurations: slices.Sorted(maps.Keys(k.configurations))}
	if k.name != "" {
		answer.Age = now.Sub(k.since)
	}
	return answer, nil
}
