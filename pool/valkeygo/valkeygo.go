// Package valkeygo connects redlatch to Valkey or Redis through github.com/valkey-io/valkey-go.
package valkeygo

import (
	"context"

	"github.com/valkey-io/valkey-go"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/nilable"
	common "github.com/redlatch/redlatch/internal/rueidis"
	"github.com/redlatch/redlatch/pool"
)

// NewPool returns a pool for redlatch.New that sends its commands through client. If client is nil,
// NewPool returns nil. A Locker with a nil pool returns an error when it is used. Closing a Locker
// does not close client.
//
// Each command passes through client.Do on its own, with the context values of its caller. The
// client pipelines these commands, even if it was created with DisableAutoPipelining.
//
// Each call returns by its deadline, because a separate goroutine sends the command. If the caller
// gives up, the connection stays open, and the client may still send the command. A Locker then
// releases the key. While the server is silent, calls use a few connections that count towards
// BlockingPoolSize. The pool closes them afterwards.
//
// Dead connections delay calls until the client's own timeout if the client has many idle connections
// for blocking commands, or if a master of a Redis Cluster is silent.
//
// If the server has become a replica, and a new connection reaches a master, the pool closes the
// connections to the replica.
//
// The server notifies waiting Lockers when a lock becomes free. The notifications use one connection
// to the server, or to each master of a Redis Cluster. All pools of a client share these connections,
// which count towards BlockingPoolSize.
//
// The pool never calls the method Dedicate of a wrapper. If the wrapper has exactly one client of the
// library in its fields, the pool uses that client directly to subscribe, and to close a spare
// connection after a PTTL or a PING. With other wrappers, waiting Lockers poll the server, and spare
// connections can stay open.
func NewPool(client valkey.Client) pool.Pool {
	if nilable.IsNil(client) {
		return nil
	}
	return common.NewNode(describe(client))
}

// NewBatchingPool is like [NewPool], but sends the commands of concurrent calls with one DoMulti.
// Batches raise the throughput of a process that uses many locks at a time. With a Redis Cluster,
// NewBatchingPool is the same as NewPool.
//
// NewBatchingPool is safe if client has no hooks or wrappers, or if they only observe commands. A
// batch bypasses client.Do, and its context has the values of only one of its calls. A hook that
// rewrites or routes commands must therefore do the same in DoMulti, and must not depend on the
// context. Otherwise, two clients can hold the same lock.
func NewBatchingPool(client valkey.Client) pool.Pool {
	if nilable.IsNil(client) {
		return nil
	}
	return common.NewBatchingNode(describe(client))
}

// describe adapts client to the code that the drivers for rueidis and valkey-go share.
func describe(client valkey.Client) common.Client {
	command := func(args []any) valkey.Completed {
		before, keys, after := common.Words(args)
		return client.B().Arbitrary(before...).Keys(keys...).Args(after...).Build().ToPipe()
	}
	blocking := func(args []any) valkey.Completed {
		before, keys, after := common.Words(args)
		return client.B().Arbitrary(before...).Keys(keys...).Args(after...).Blocking()
	}
	own := driver.Unwrap[valkey.ClientOption](client)
	bare := bareClient(own)
	isCluster := func() bool { return client.Mode() == valkey.ClientModeCluster }
	c := common.Client{
		ID:      client,
		Own:     own,
		Hidden:  bare == nil,
		Cluster: driver.Or(isCluster, driver.HasCluster(own)),
		Do: func(ctx context.Context, args []any, last bool) (any, error) {
			return do(ctx, client, command(args), last)
		},
		DoBlocking: func(ctx context.Context, args []any, last bool) (any, error) {
			if last {
				return doDedicated(ctx, bare, command(args))
			}
			return do(ctx, client, blocking(args).ToPipe(), false) // without ToPipe, DisableAutoPipelining ignores ctx
		},
		DoAll: func(ctx context.Context, commands [][]any) []driver.Result {
			all := make([]valkey.Completed, len(commands))
			for i, args := range commands {
				all[i] = command(args)
			}
			results := make([]driver.Result, len(commands))
			for i, r := range client.DoMulti(ctx, all...) {
				results[i].Reply, results[i].Err = r.ToAny()
			}
			return results
		},
	}
	switch {
	case c.Hidden: // no subscriptions
	case c.Cluster:
		c.Nodes = func() []common.Client { return nodes(bare) }
		c.Servers = func() map[string]common.Client { return servers(client) }
	default:
		c.Dedicate = dedicate(bare)
	}
	return c
}

// bareClient returns the library's client behind all wrappers, or nil unless own contains exactly one client. Only a bare
// client may dedicate a connection. In some wrappers, such as Datadog's, closing that connection closes the whole client.
func bareClient(own []any) valkey.Client {
	if len(own) != 1 {
		return nil
	}
	return own[0].(valkey.Client)
}

// nodes describes the servers of a bare cluster client.
func nodes(cluster valkey.Client) (all []common.Client) {
	for _, node := range cluster.Nodes() {
		c := describe(node)
		c.Dedicate = dedicate(node)
		all = append(all, c)
	}
	return all
}

// servers describes the servers of a cluster client, by address.
func servers(cluster valkey.Client) map[string]common.Client {
	all := make(map[string]common.Client)
	for address, node := range cluster.Nodes() {
		all[address] = describe(node)
	}
	return all
}

// do sends a command. If the last argument is true, do also closes the command's connection.
func do(ctx context.Context, client valkey.Client, command valkey.Completed, last bool) (any, error) {
	if last { // QUIT closes the connection; the PING then fails, so the client notices immediately
		return client.DoMulti(ctx, command, client.B().Quit().Build(), client.B().Ping().Build())[0].ToAny()
	}
	return client.Do(ctx, command).ToAny()
}

// doDedicated sends a command on an idle connection for blocking commands, and closes that connection. DoMulti would use
// another kind of connection with DisableAutoPipelining, and a cluster client panics if ASK redirects such a DoMulti.
func doDedicated(ctx context.Context, bare valkey.Client, command valkey.Completed) (any, error) {
	d, _ := bare.Dedicate()
	defer d.Close()
	return d.Do(ctx, command).ToAny()
}

func dedicate(bare valkey.Client) common.Dedicate {
	return func(event func(kind, payload string)) common.Dedicated {
		d, _ := bare.Dedicate()
		broken := d.SetPubSubHooks(valkey.PubSubHooks{
			OnMessage:      func(m valkey.PubSubMessage) { event("message", m.Message) },
			OnSubscription: func(s valkey.PubSubSubscription) { event(s.Kind, "") },
		})
		return common.Dedicated{
			Subscribe: func(channel string) error {
				return d.Do(context.Background(), d.B().Subscribe().Channel(channel).Build()).Error()
			},
			Ping:   func() error { return d.Do(context.Background(), d.B().Ping().Build()).Error() },
			Role:   func() (any, error) { return d.Do(context.Background(), d.B().Role().Build()).ToAny() },
			Broken: broken,
			Close:  d.Close,
		}
	}
}
