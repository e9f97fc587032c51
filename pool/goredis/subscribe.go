package goredis

import (
	"context"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/goredis"
)

// subscribe returns a function that subscribes to a channel. It returns nil if client is not a
// *redis.Client, because messages might not reach a client of a Redis Cluster or of an unknown
// type.
func subscribe(client redis.UniversalClient) goredis.Subscribe {
	c, ok := client.(*redis.Client)
	if !ok {
		return nil
	}
	return func(ctx context.Context, channel string) (driver.PubSubConn, error) {
		pubsub := c.Subscribe(ctx) // does not connect yet, because no channel is given
		if err := pubsub.Subscribe(ctx, channel); err != nil {
			pubsub.Close()
			return nil, err
		}
		return pubSubConn{pubsub}, nil
	}
}

// A pubSubConn is a subscription that ends when its connection breaks. By default, go-redis would
// open a new connection. To prevent that, the methods pass a cancelled context to go-redis. The
// existing connection keeps working, because go-redis checks the context only when it connects.
type pubSubConn struct{ pubsub *redis.PubSub }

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
		return event.Kind, "", err
	case *redis.Message:
		return "message", event.Payload, err
	}
	return "", "", err
}

// Ping implements [driver.PubSubConn].
func (c pubSubConn) Ping() error { return c.pubsub.Ping(connected) }

// Close implements [driver.PubSubConn].
func (c pubSubConn) Close() { c.pubsub.Close() }
