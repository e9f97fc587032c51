package redlatch

import (
	"errors"
	"fmt"
	"slices"

	"github.com/redlatch/redlatch/internal/lock/node"
	"github.com/redlatch/redlatch/internal/lock/renewer"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/quorum"
)

// connections returns how many commands a quorum of the clients can have in progress at a time, or 0 if no limit is known.
func connections(clients []node.Client, rule quorum.Rule) int {
	limits := make([]int, len(clients))
	for i := range clients {
		limits[i] = clients[i].Connections
	}
	var full quorum.Set
	for _, limit := range slices.Sorted(slices.Values(limits)) {
		for i := range limits {
			if limit > 0 && limits[i] == limit {
				full = full.With(i)
			}
		}
		if rule.Judge(quorum.Votes{No: full}) == quorum.Lost {
			return limit
		}
	}
	return 0
}

// explainBacklog adds the remedy to the error of a renewal that has no answer among many other renewals. Such a renewal
// has probably waited inside the client, whose number of connections is unknown, or whose connections serve other calls.
func (m *Mutex) explainBacklog(err error) error {
	if renewals := m.locker.renewals.Gate.Len(); renewals >= renewer.Many && errors.Is(err, pool.ErrNoAnswer) {
		return m.failed(err, backlogError(renewals))
	}
	return err
}

func backlogError(renewals int) error {
	return fmt.Errorf("%d renewals wait for the client's connections (if the servers are healthy, use NewBatchingPool, more connections or a longer expiry)", renewals)
}
