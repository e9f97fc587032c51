package search

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"time"

	redis8 "github.com/go-redis/redis/v8"
	redigo "github.com/gomodule/redigo/redis"
	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"
	"github.com/redis/rueidis"
	"github.com/redis/rueidis/rueidiscompat"
)

// A client is a *redis.Client of go-redis 8 or 9, a *redigo.Pool or a rueidisClient.
type client io.Closer

const (
	address       = "127.0.0.1:1"   // a placeholder, because each client has its own dialer
	clientTimeout = 5 * time.Second // the default of go-redis 9 for dials and replies, and of go-redis 8 and rueidis for dials
	bufferSize    = 4096
)

func (l *link) newClient(s *setup) client {
	switch s.client {
	case "go-redis-8":
		return l.newGoRedis8(s)
	case "redigo":
		return &redigo.Pool{MaxIdle: s.poolSize, MaxActive: s.poolSize, Wait: true, DialContext: l.dialRedigo}
	case "rueidis":
		return l.newRueidis()
	}
	return l.newGoRedis(s)
}

func (l *link) newGoRedis(s *setup) client {
	c := redis.NewClient(&redis.Options{
		Addr:                  address,
		Dialer:                l.dial,
		PoolSize:              s.poolSize,
		ContextTimeoutEnabled: s.contextTimeouts,
		ReadBufferSize:        bufferSize,
		WriteBufferSize:       bufferSize,

		// The handshake for these notifications waits under a mutex, which would stop the virtual time.
		MaintNotificationsConfig: &maintnotifications.Config{Mode: maintnotifications.ModeDisabled},
	})
	if s.traced {
		c.AddHook(tracer{})
	}
	return c
}

func (l *link) newGoRedis8(s *setup) client {
	c := redis8.NewClient(&redis8.Options{Addr: address, Dialer: l.dialWithTimeout, PoolSize: s.poolSize})
	if s.traced {
		c.AddHook(tracer8{})
	}
	return c
}

func (l *link) dialWithTimeout(ctx context.Context, network, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, clientTimeout)
	defer cancel()
	return l.dial(ctx, network, address)
}

func (l *link) dialRedigo(ctx context.Context) (redigo.Conn, error) {
	return redigo.DialContext(ctx, "tcp", address, redigo.DialContextFunc(l.dialWithTimeout), redigo.DialReadTimeout(clientTimeout))
}

type rueidisClient struct {
	rueidis.Client
	link *link
}

func (l *link) newRueidis() client {
	c, err := rueidis.NewClient(rueidis.ClientOption{
		InitAddress: []string{address},
		DialCtxFn: func(ctx context.Context, address string, _ *net.Dialer, _ *tls.Config) (net.Conn, error) {
			return l.dialWithTimeout(ctx, "tcp", address)
		},
		RetryDelay:          rueidisDelay,
		ForceSingleClient:   true, // miniredis answers CLUSTER SLOTS
		DisableCache:        true, // miniredis has no CLIENT TRACKING
		PipelineMultiplex:   2,    // the default with four processors or more
		RingScaleEachConn:   9,    // a full ring waits under a mutex
		ReadBufferEachConn:  bufferSize,
		WriteBufferEachConn: bufferSize,
	})
	if c == nil { // after a failed dial, the client connects later
		panic(err)
	}
	return rueidisClient{c, l}
}

// rueidisDelay returns the mean of the default delay, but limits the attempts. Otherwise, a read on a dead server never ends.
func rueidisDelay(attempts int, _ rueidis.Completed, _ error) time.Duration {
	if attempts > 140 {
		return -1
	}
	return min(1500*time.Nanosecond<<min(attempts, 20), time.Second)
}

// Close first closes the connections. The client would wait for their replies under a mutex, and stop the virtual time.
func (c rueidisClient) Close() error {
	c.link.hangUp()
	c.Client.Close()
	return nil
}

// pools passes each client to the driver for its library. Each driver for redigo declares its own interface.
func pools[Pool, Redigo any](
	clients []client,
	ofGoRedis func(redis.UniversalClient) Pool,
	ofGoRedis8 func(redis8.UniversalClient) Pool,
	ofRedigo func(Redigo) Pool,
	ofRueidis func(rueidiscompat.Cmdable) Pool,
) (all []Pool) {
	for _, c := range clients {
		switch c := c.(type) {
		case *redis.Client:
			all = append(all, ofGoRedis(c))
		case *redis8.Client:
			all = append(all, ofGoRedis8(c))
		case rueidisClient:
			all = append(all, ofRueidis(rueidiscompat.NewAdapter(c.Client)))
		default:
			all = append(all, ofRedigo(c.(Redigo)))
		}
	}
	return all
}

// page is the missing key that the program's own GETs read.
const page = "cached:page"

func getPage(ctx context.Context, c client) (answered bool, err error) {
	switch c := c.(type) {
	case *redis.Client:
		err = c.Get(ctx, page).Err()
		return errors.Is(err, redis.Nil), err
	case *redis8.Client:
		err = c.Get(ctx, page).Err()
		return errors.Is(err, redis8.Nil), err
	case rueidisClient:
		err = c.Do(ctx, c.B().Get().Key(page).Build()).Error()
		return rueidis.IsRedisNil(err), err
	}
	conn, err := c.(*redigo.Pool).GetContext(ctx)
	if err != nil {
		return false, err
	}
	defer conn.Close()
	_, err = redigo.DoContext(conn, ctx, "GET", page)
	return err == nil, err
}
