package status

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redlatch/redlatch/cmd/redlatch/internal/servers"
	"github.com/redlatch/redlatch/internal/display"
	"github.com/redlatch/redlatch/internal/message"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/survey"
	"github.com/redlatch/redlatch/pool"
)

// Query asks all servers for the state of a lock. [servers.Ask] describes how long it waits, and [survey.Reread]
// when it asks again.
func Query(ctx context.Context, c *servers.Configuration, name string) Lock {
	return QueryAll(ctx, c, []string{name})[0]
}

func ask(ctx context.Context, c *servers.Configuration, request servers.Request[protocol.Record]) []servers.Reply[protocol.Record] {
	return servers.Ask(ctx, c, request, func(replies []servers.Reply[protocol.Record]) bool {
		return judge(c, replies).Settled()
	})
}

// concurrentQueries is how many locks QueryAll asks for at a time. The smallest connection pool of go-redis has this size.
const concurrentQueries = 10

// QueryAll is like [Query] for several locks. If a server has not answered for one lock, QueryAll does not ask it for the
// remaining locks, so that a hung server costs one timeout. In a Redis Cluster, that rule applies to each master.
func QueryAll(ctx context.Context, c *servers.Configuration, names []string) []Lock {
	locks := make([]Lock, len(names))
	silent := silences{errs: make(map[master]error)}
	var next atomic.Int64
	var all sync.WaitGroup
	for range min(len(names), concurrentQueries) {
		all.Go(func() {
			for i := next.Add(1) - 1; i < int64(len(names)); i = next.Add(1) - 1 {
				survey.Reread(ctx, func() bool {
					locks[i] = silent.query(ctx, c, names[i])
					return locks[i].contested
				})
			}
		})
	}
	all.Wait()
	return locks
}

// A master is a server, or one master of a server that is a Redis Cluster.
type master struct {
	server  *servers.Server
	address string // see servers.Server.Master
}

// silences contains the masters that have not answered in time.
type silences struct {
	mu   sync.Mutex
	errs map[master]error // guarded by mu
}

// query asks once for the state of a lock. It skips the silent masters, and adds new ones.
func (s *silences) query(ctx context.Context, c *servers.Configuration, name string) Lock {
	addresses := make(map[*servers.Server]string) // guarded by s.mu, because a request can outlast ask
	skip := func(m master) error {
		s.mu.Lock()
		defer s.mu.Unlock()
		addresses[m.server] = m.address
		return s.errs[m]
	}
	replies := ask(ctx, c, func(ctx context.Context, server *servers.Server, timeout time.Duration) (protocol.Record, error) {
		if err := skip(master{server, ""}); err != nil {
			return protocol.Record{}, err
		}
		address, err := server.Master(ctx, name)
		if err == nil {
			err = skip(master{server, address})
		}
		if err != nil {
			return protocol.Record{}, err
		}
		return server.Records().Record(ctx, timeout, name)
	})
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, r := range replies {
		address := addresses[c.Servers[i]]
		if isSilence(r.Err) {
			s.errs[master{c.Servers[i], address}] = r.Err
		}
		replies[i].Err = blame(address, r.Err)
	}
	return lockOf(c, name, replies)
}

// isSilence reports whether err means that a server has not answered in time.
func isSilence(err error) bool {
	var failed net.Error
	return errors.Is(err, pool.ErrNoAnswer) || errors.As(err, &failed) && failed.Timeout()
}

// blame adds the addresses of a Cluster's silent masters, if any, to the error of a timeout.
func blame(masters string, err error) error {
	if masters == "" || !isSilence(err) {
		return err
	}
	return message.Errorf("the master %s: %w", display.Text(masters), err)
}
