package redigo_test

import (
	"testing"

	client "github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch/internal/protocol"
	driver "github.com/redlatch/redlatch/pool/redigo"
	"github.com/redlatch/redlatch/redsync/internal/dual/dualtest"
	"github.com/redlatch/redlatch/redsync/redis"
	"github.com/redlatch/redlatch/redsync/redis/redigo"
)

func TestDual(t *testing.T) {
	dualtest.Run(t, func(t testing.TB, addr string) redis.Pool {
		p := &client.Pool{Dial: func() (client.Conn, error) { return client.Dial("tcp", addr) }}
		t.Cleanup(func() { p.Close() })
		return redigo.NewPool(p)
	})
}

// Two pools with the same client have the same ID, even if different packages have created them.
func TestID(t *testing.T) {
	p := &client.Pool{}
	id := func(p any) any { return p.(protocol.Identified).ID() }
	if id(redigo.NewPool(p)) != id(driver.NewPool(p)) {
		t.Error("the pools have different IDs")
	}
}

func TestNewPoolOfNil(t *testing.T) {
	var none *client.Pool
	for _, p := range []redigo.Pool{nil, none} {
		if got := redigo.NewPool(p); got != nil {
			t.Errorf("got %v, want nil", got)
		}
	}
}
