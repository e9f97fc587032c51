package faults

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/redigo"
)

// holders is the number of lock holders in each group that loseAll starts.
const holders = 50

// A loss describes a holder that loses its lock, and the next client that acquires this lock.
type loss struct {
	name       string
	nodes      int
	noticed    time.Time // when the holder's function noticed that its context was cancelled
	acquired   time.Time // when the next client acquired the lock
	cancelled  bool      // whether the holder's context was cancelled before the next client acquired the lock
	err        error     // the error that the holder's Do returned
	acquireErr error
}

// A holder loses its connections to the nodes right after it has acquired the lock. Do cancels the context of the
// holder's function before another client acquires the lock. The test prints the time from when the function notices
// the cancellation until the other client acquires the lock.
func TestDoWhileDisconnected(t *testing.T) {
	suite.OnNodesOf(t, suite.OldestAndNewest, []int{3}, func(t *testing.T, nodes []*servers.Server) {
		var cut atomic.Bool
		losses := loseAll(t, nodes, func(nodes []*servers.Server) *redlatch.Locker {
			var pools []pool.Pool
			for _, s := range nodes {
				pools = append(pools, redigo.NewPool(app.Closing(t, &redis.Pool{
					MaxIdle: 10,
					Dial: func() (redis.Conn, error) {
						return redis.Dial("tcp", s.Addr(), redis.DialNetDial(func(network, addr string) (net.Conn, error) {
							conn, err := net.Dial(network, addr)
							return &discardingConn{conn, &cut}, err
						}))
					},
				})))
			}
			return redlatch.New(pools...)
		}, func() { cut.Store(true) })
		wantCancelledInTime(t, losses)
	})
}

// The servers are paused for longer than the expiry. When the servers resume, the lock has expired, although the client
// has sent renewals during the pause. Do cancels the context of the holder's function before another client acquires
// the lock.
func TestDoWhileNodesArePaused(t *testing.T) {
	suite.OnNodesOf(t, suite.OldestAndNewest, []int{3}, func(t *testing.T, nodes []*servers.Server) {
		losses := loseAll(t, nodes, func(nodes []*servers.Server) *redlatch.Locker { return app.Locker(t, nodes) }, func() {
			admin.All(t, nodes, admin.Paused.Begin)
			time.Sleep(holdExpiry + time.Second) // lets the lock expire on the servers
			admin.All(t, nodes, admin.Paused.End)
		})
		wantCancelledInTime(t, losses)
		// On a busy machine, Docker's proxy can deliver a request after the client's last release. Such a request can
		// create a wait queue, which lasts longer than this test waits.
		defer expect.LogKeys(t, nodes)
		expect.Eventually(t, "no lock on any node", func() bool {
			return !slices.ContainsFunc(nodes, func(s *servers.Server) bool {
				names, err := admin.KeysOf(s)
				return err != nil || slices.ContainsFunc(names, func(name string) bool { return !strings.HasSuffix(name, ":queue") })
			})
		})
	})
}

// A discardingConn is a connection that discards all writes once its cut flag is set. The server then receives no
// commands and therefore sends no replies.
type discardingConn struct {
	net.Conn
	cut *atomic.Bool
}

// Write implements [net.Conn].
func (c *discardingConn) Write(b []byte) (int, error) {
	if c.cut.Load() {
		return len(b), nil
	}
	return c.Conn.Write(b)
}

// holdExpiry is the expiry of the locks. It is equal to redlatch's default.
const holdExpiry = 8 * time.Second

// loseAll starts two groups of lock holders. The first group uses only the first node, and the second group uses all
// nodes. All holders use Lockers that newLocker returns. For each lock, another client waits.
//
// When all holders have acquired their locks, loseAll calls the function passed as cut, which must make the holders
// lose their locks. loseAll returns when the waiting clients have acquired all locks.
func loseAll(t *testing.T, nodes []*servers.Server, newLocker func([]*servers.Server) *redlatch.Locker, cut func()) []*loss {
	var losses []*loss
	var holding, done sync.WaitGroup
	for _, n := range []int{1, len(nodes)} {
		l, next := newLocker(nodes[:n]), app.Locker(t, nodes[:n])
		for i := range holders {
			loss := &loss{name: fmt.Sprintf("lock %d of %d", i, n), nodes: n}
			losses = append(losses, loss)
			holding.Add(1)
			done.Go(func() { loss.hold(l, next, sync.OnceFunc(holding.Done)) })
		}
	}
	holding.Wait()
	cut()
	done.Wait()
	return losses
}

// hold acquires the lock with the first Locker and then calls the callback. It returns when the first Locker has lost
// the lock and the second Locker has acquired it.
func (l *loss) hold(holder, next *redlatch.Locker, ready func()) {
	defer ready()
	ctx, cancel := context.WithTimeout(context.Background(), 2*suite.Timeout)
	defer cancel()
	var waits sync.WaitGroup
	// The node timeout is long, because the nodes respond slowly when a hundred clients send requests at once.
	options := []redlatch.Option{redlatch.WithExpiry(holdExpiry), redlatch.WithNodeTimeout(holdExpiry / 4)}
	l.err = holder.Do(context.Background(), l.name, func(lost context.Context) error {
		until := redlatch.FromContext(lost).Until()
		waits.Go(func() {
			// Wait until just before the lock can expire. Earlier attempts would fail, and with a hundred clients they
			// would slow down the machine.
			time.Sleep(time.Until(until) - time.Second)
			l.acquireErr = next.Do(ctx, l.name, func(context.Context) error {
				l.cancelled = lost.Err() != nil
				l.acquired = time.Now()
				return nil
			}, options...)
		})
		ready()
		<-lost.Done()
		l.noticed = time.Now()
		return nil
	}, options...)
	waits.Wait()
}

// wantCancelledInTime checks that the context of each holder was cancelled before the next client acquired the lock. It
// also prints how long before that acquisition the holders noticed the cancellation. This time is not checked, because
// a busy machine can delay a holder.
func wantCancelledInTime(t *testing.T, losses []*loss) {
	t.Helper()
	for len(losses) > 0 {
		var margins []time.Duration
		inTime := 0
		for _, l := range losses[:holders] {
			margin := l.acquired.Sub(l.noticed)
			switch {
			case !errors.Is(l.err, redlatch.ErrLost) || l.acquired.IsZero():
				t.Errorf("%s: got %v from the holder's Do and %v from the next client's, want ErrLost and nil", l.name, l.err, l.acquireErr)
			case !l.cancelled:
				t.Errorf("%s: the holder's context was not cancelled when the next client acquired the lock", l.name)
			case margin > 0:
				inTime++
			}
			margins = append(margins, margin.Round(100*time.Microsecond))
		}
		slices.Sort(margins)
		suite.Report("%s: N=%d: %d of %d holders noticed the loss in time: at least %v before the next client, median %v",
			t.Name(), losses[0].nodes, inTime, holders, margins[0], margins[holders/2])
		losses = losses[holders:]
	}
}
