package peer

import (
	"context"
	"crypto/tls"
	"net"

	syncredis "github.com/go-redsync/redsync/v4/redis"
	syncrueidis "github.com/go-redsync/redsync/v4/redis/rueidis"
	"github.com/redis/rueidis"
	"github.com/redis/rueidis/rueidiscompat"

	"github.com/redlatch/redlatch/pool"
	poolrueidis "github.com/redlatch/redlatch/pool/rueidis"
	dropinrueidis "github.com/redlatch/redlatch/redsync/redis/rueidis"
)

func (cs *Clients) connectRueidis(c Config) (source, error) {
	client, err := rueidis.NewClient(rueidis.ClientOption{
		InitAddress: c.Servers, Sentinel: rueidis.SentinelOption{MasterSet: c.Master},
		Username: c.User, Password: c.Password, DialCtxFn: cs.rueidisDialer(),
		DisableCache: !c.Untuned, ForceSingleClient: !c.Untuned && !c.Cluster,
	})
	return source{
		redsync:  func() syncredis.Pool { return syncrueidis.NewPool(rueidiscompat.NewAdapter(client)) },
		dropIn:   func() syncredis.Pool { return dropinrueidis.NewPool(rueidiscompat.NewAdapter(client)) },
		native:   func() pool.Pool { return poolrueidis.NewPool(client) },
		batching: func() pool.Pool { return poolrueidis.NewBatchingPool(client) },
		get: func(ctx context.Context, key string) error {
			return ignore(client.Do(ctx, client.B().Get().Key(key).Build()).Error(), rueidis.Nil)
		},
		rueidis: client,
	}, err
}

// rueidisDialer returns cs.Dial in the form that rueidis and valkey-go need.
func (cs *Clients) rueidisDialer() func(context.Context, string, *net.Dialer, *tls.Config) (net.Conn, error) {
	if cs.Dial == nil {
		return nil
	}
	return func(ctx context.Context, addr string, _ *net.Dialer, _ *tls.Config) (net.Conn, error) {
		return cs.Dial(ctx, "tcp", addr)
	}
}
