package rueidis

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"time"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/protocol"
)

var _ protocol.Sharded = (*commander)(nil)

// Shards implements [protocol.Sharded]. A cluster client does not reveal which of its servers are masters. Shards therefore
// asks all servers, and uses the first answer, so that a dead replica does no harm.
func (c *commander) Shards(ctx context.Context, timeout time.Duration) ([]protocol.Commander, error) {
	switch {
	case c.client.Servers == nil && c.client.Cluster:
		return nil, fmt.Errorf("%w: this driver cannot name the masters of a Redis Cluster: use a client that no wrapper hides", protocol.ErrUnsupported)
	case c.client.Servers == nil:
		return nil, nil
	}
	return driver.Shards(ctx, timeout, func(ctx context.Context) (_ []protocol.Commander, err error) {
		type result struct {
			masters []protocol.Commander
			err     error
		}
		servers := make(map[string]protocol.Commander)
		for address, client := range c.client.Servers() {
			server := newCommander(client)
			server.Whole = &c.Sender
			servers[address] = server
		}
		results := make(chan result, len(servers))
		for address := range servers {
			go func() {
				masters, err := askForMasters(ctx, servers, address)
				results <- result{masters, err}
			}()
		}
		for range servers {
			r := <-results
			if err = r.err; err == nil {
				return r.masters, nil
			}
		}
		return nil, err
	})
}

// askForMasters returns those servers that have slots, according to the server with the given address.
func askForMasters(ctx context.Context, servers map[string]protocol.Commander, asked string) ([]protocol.Commander, error) {
	reply, _, err := servers[asked].Do(ctx, 0, "CLUSTER", "SLOTS")
	if err != nil {
		return nil, err
	}
	askedHost, _, _ := net.SplitHostPort(asked)
	masters := make(map[string]protocol.Commander)
	ranges, _ := reply.([]any)
	for _, r := range ranges {
		var master []any
		if fields, _ := r.([]any); len(fields) > 2 {
			master, _ = fields[2].([]any)
		}
		if len(master) < 2 {
			return nil, errors.New("unexpected reply to CLUSTER SLOTS")
		}
		host, _ := master[0].(string)
		address := net.JoinHostPort(cmp.Or(host, askedHost), driver.Text(master[1]))
		if masters[address] = servers[address]; masters[address] == nil {
			return nil, fmt.Errorf("the client does not know the master %s of the Redis Cluster yet", address)
		}
	}
	return slices.Collect(maps.Values(masters)), nil
}
