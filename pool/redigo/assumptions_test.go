package redigo_test

import (
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch/internal/driver/drivertest"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/internal/traits"
	"github.com/redlatch/redlatch/pool/redigo"
)

// poolOfOne returns a pool with a single connection.
func poolOfOne(t *testing.T) *redis.Pool {
	addr := protocoltest.NewServer(t).Addr()
	return &redis.Pool{MaxActive: 1, Dial: func() (redis.Conn, error) { return redis.Dial("tcp", addr) }}
}

func TestAssumedErrorOfAFullPool(t *testing.T) {
	p := poolOfOne(t)
	only := p.Get()
	defer only.Close()
	drivertest.AssumeExhausted(t, redigo.NewPool(p))
	drivertest.AssumeExhausted(t, redigo.NewBatchingPool(p))
}

func TestAssumedErrorOfAClosedPool(t *testing.T) {
	p := poolOfOne(t)
	p.Close()
	drivertest.AssumeClosed(t, redigo.NewPool(p))
}

func TestAssumedErrorOfAConnectionWithoutTimeouts(t *testing.T) {
	p := poolOfOne(t)
	basic := &redis.Pool{Dial: func() (redis.Conn, error) { return struct{ redis.Conn }{p.Get()}, nil }}
	drivertest.WantPolling(t, `the assumption that redigo reports "connection does not support ConnWithTimeout"`, redigo.NewPool(basic))
}

func TestAssumedWaitCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &redis.Pool{MaxActive: 1, Wait: true, Dial: func() (redis.Conn, error) {
			conn, _ := net.Pipe()
			return redis.NewConn(conn, 0, 0), nil
		}}
		only := p.Get()
		time.AfterFunc(time.Second, func() { only.Close() })
		p.Get().Close()
		checkouts := redigo.NewPool(p).(traits.Pool).Traits().Checkouts()
		drivertest.Assume(t, "Stats().WaitCount counts the commands that have waited for a connection", checkouts, 1)
	})
}
