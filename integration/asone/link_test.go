package asone

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/redsync/redis"
)

// jitter is the longest random delay of a request. It lets simultaneous requests reach the servers in different orders.
const jitter = 500 * time.Microsecond

// retryTime is about how long go-redis retries a refused connection.
const retryTime = 80 * time.Millisecond

// A link connects one process to one server. It is safe for concurrent use.
type link struct {
	*protocoltest.Faulty
	trip    time.Duration
	retries atomic.Bool // the server is in the state downSlowly

	mu     sync.Mutex
	random *rand.Rand // guarded by mu
}

var (
	_ protocol.Listener = (*link)(nil)
	_ redis.Pool        = (*link)(nil)
)

// Ask implements [pool.Pool].
func (l *link) Ask(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
	if l.retries.Load() {
		select {
		case <-time.After(retryTime):
		case <-ctx.Done():
		}
	}
	l.Faulty.Delay(l.trip/2+l.nextJitter(), l.trip/2)
	l.Faulty.ClearRequests() // the list would only fill the memory
	return l.Faulty.Ask(ctx, req)
}

// Get implements [redis.Pool]. The drop-in never calls Get, because a link is also a [pool.Pool].
func (*link) Get(context.Context) (redis.Conn, error) { return nil, errors.ErrUnsupported }

func (l *link) nextJitter() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return time.Duration(l.random.Int64N(int64(jitter)))
}

// follow gives the link the faults that a client sees if its server is in the given state.
func (l *link) follow(server state) {
	var refusal error
	if server == down || server == downSlowly {
		refusal = syscall.ECONNREFUSED
	}
	l.retries.Store(server == downSlowly)
	l.Faulty.Refuse(refusal)
	l.Faulty.FailListen(refusal)
	l.Faulty.DropNotifications(server == hung)
	if server == hung {
		l.Faulty.Hang()
	} else {
		l.Faulty.Resume()
	}
}
