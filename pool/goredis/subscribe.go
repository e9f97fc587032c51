package goredis

import (
	"context"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/goredis"
	"github.com/redlatch/redlatch/internal/protocol"
)

// behind returns the client whose connections a client uses, or nil if that is not a single *T. The
// argument is the result of [driver.Unwrap].
func behind[T any](own []any) *T {
	if len(own) != 1 {
		return nil
	}
	c, _ := driver.Pipelined(own[0]).(*T)
	return c
}

// subscribe returns a function that subscribes to a channel. It returns nil unless client is known to
// use one *redis.Client. Wrappers of an unknown client could not share a subscription.
func subscribe(client redis.UniversalClient, own []any) goredis.Subscribe {
	c := behind[redis.Client](own)
	if c == nil {
		return nil
	}
	return func(ctx context.Context, channel string) (driver.PubSubConn, error) {
		var channels []string // without channels, go-redis does not connect yet
		if client != redis.UniversalClient(c) {
			channels = []string{channel} // a wrapper might expect a channel, rename it or wait for the confirmation
		}
		pubsub := client.Subscribe(ctx, channels...)
		if pubsub == nil {
			return nil, protocol.ErrNoNotifications
		}
		if err := pubsub.Subscribe(ctx, channel); err != nil { // only this method returns the error
			pubsub.Close()
			return nil, err
		}
		return pubSubConn{pubsub, channel}, nil
	}
}

// masters returns the Masters function of a [goredis.Client].
func masters(own []any) func(context.Context) ([]goredis.Client, error) {
	cluster := behind[redis.ClusterClient](own)
	if cluster == nil {
		return nil
	}
	return func(ctx context.Context) (all []goredis.Client, err error) {
		owners, err := goredis.SlotOwners(ctx, cluster)
		for _, master := range owners {
			all = append(all, describe(master))
		}
		return all, err
	}
}

// A pubSubConn is a subscription that ends when its connection breaks. By default, go-redis would
// open a new connection. To prevent that, the methods pass a cancelled context to go-redis. The
// existing connection keeps working, because go-redis checks the context only when it connects.
type pubSubConn struct {
	pubsub  *redis.PubSub
	channel string
}

// connected is a cancelled context. With it, go-redis can use a subscription's existing connection
// but cannot open a new one.
var connected = func() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}()

// Receive implements [driver.PubSubConn].
func (c pubSubConn) Receive(timeout time.Duration) (kind, payload string, err error) {
	event, err := c.pubsub.ReceiveTimeout(connected, timeout)
	switch event := event.(type) {
	case *redis.Subscription:
		if event.Channel == c.channel {
			return event.Kind, "", err
		}
	case *redis.Message:
		return "message", event.Payload, err
	}
	return "", "", err
}

// Ping implements [driver.PubSubConn].
func (c pubSubConn) Ping() error { return c.pubsub.Ping(connected) }

// Close implements [driver.PubSubConn].
func (c pubSubConn) Close() { c.pubsub.Close() }
