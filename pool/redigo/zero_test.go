package redigo_test

import (
	"context"
	"errors"
	"testing"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch/internal/driver/drivertest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/redigo"
)

func TestZeroClients(t *testing.T) {
	clients := []redigo.Pool{nil, new(redis.Pool), struct{ *redis.Pool }{}, struct{ redigo.Pool }{}}
	drivertest.RunZeroClients(t, clients, redigo.NewPool, redigo.NewBatchingPool)
}

func TestZeroPoolReturnsAnError(t *testing.T) {
	_, err := redigo.NewPool(new(redis.Pool)).Ask(t.Context(), protocol.Request{Op: protocol.Check, Name: "lock", Value: "v"})
	if !errors.Is(err, pool.ErrNotSent) {
		t.Errorf("got %v, want ErrNotSent", err)
	}
}

// A mockPool opens its connections without the embedded pool.
type mockPool struct {
	*redis.Pool
	addr string
}

func (p mockPool) GetContext(context.Context) (redis.Conn, error) { return redis.Dial("tcp", p.addr) }

func TestZeroPoolInAMock(t *testing.T) {
	for _, zero := range []*redis.Pool{nil, {}} {
		drivertest.RunMock(t, redigo.NewPool(mockPool{zero, protocoltest.NewServer(t).Addr()}))
	}
}
