package goredis

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/protocol"
)

var _ protocol.Sharded = (*commander)(nil)

// Shards implements [protocol.Sharded].
func (c *commander) Shards(ctx context.Context, timeout time.Duration) ([]protocol.Commander, error) {
	switch {
	case c.client.Shards == nil && c.client.Cluster:
		return nil, fmt.Errorf("%w: the masters of a Redis Cluster are unknown behind a wrapper of several clients: use the cluster client itself", protocol.ErrUnsupported)
	case c.client.Shards == nil:
		return nil, nil
	}
	return driver.Shards(ctx, timeout, func(ctx context.Context) (all []protocol.Commander, err error) {
		var mu sync.Mutex
		err = c.client.Shards(ctx, func(shard Client) {
			server := shard.commander()
			server.Whole = &c.Sender
			mu.Lock()
			defer mu.Unlock()
			all = append(all, server)
		})
		if err == nil && c.rings.Partial() { // the Ring has left out that server
			return nil, driver.ErrPartialRing
		}
		return all, err
	})
}
