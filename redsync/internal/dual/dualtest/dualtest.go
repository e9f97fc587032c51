// Package dualtest tests the pools from the subpackages of redsync/redis.
package dualtest

import (
	"context"
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/redsync/redis"
)

// Run tests that the pool implements pool.Pool, and that its connections work. The open function must return a pool
// whose client is connected to addr and is closed when the test ends.
func Run(t *testing.T, open func(t testing.TB, addr string) redis.Pool) {
	p := open(t, protocoltest.NewServer(t).Addr())
	if _, ok := p.(pool.Pool); !ok {
		t.Errorf("got a %T, want a pool.Pool", p)
	}
	for _, ctx := range []context.Context{nil, t.Context()} {
		conn, err := p.Get(ctx)
		if err != nil {
			t.Fatal(err)
		}
		for _, want := range []bool{true, false} {
			if got, err := conn.SetNX("name", "value", time.Minute); got != want || err != nil {
				t.Errorf("SetNX: got %v, %v, want %v", got, err, want)
			}
		}
		release := protocol.Scripts()["release"]
		for _, want := range []int64{1, -1} {
			got, err := conn.Eval(redis.NewScript(1, release.Text, release.Hash), "name", "value")
			if got != want || err != nil {
				t.Errorf("Eval: got %v, %v, want %d", got, err, want)
			}
		}
		if err := conn.Close(); err != nil {
			t.Error(err)
		}
	}
}
