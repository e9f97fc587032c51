package proof_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/redlatch/redlatch/pool/memory"
	"github.com/redlatch/redlatch/redsync"
	"github.com/redlatch/redlatch/redsync/redis"
)

var errClientClosed = errors.New("redis: client is closed")

// A droppingPool returns the error of a closed client three times, as a pool does that replaces its client.
type droppingPool struct {
	redis.Pool
	failures atomic.Int32
}

func (p *droppingPool) Get(ctx context.Context) (redis.Conn, error) {
	if p.failures.Add(1) <= 3 {
		return nil, errClientClosed
	}
	return p.Pool.Get(ctx)
}

func TestExternalPoolDropsAServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := redsync.New(&droppingPool{Pool: &externalPool{node: memory.New()}}).NewMutex("job")
		if err := m.Lock(); err != nil {
			t.Errorf("got %v, want the lock", err)
		}
	})
}
