package locking

import (
	"context"
	"errors"
	"slices"
	"strings"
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
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
)

// A client first joins the wait queue as a polling client, and then as a listening client. If the first request takes
// effect after the second, the queue has two entries of the client. The grant removes only one of them, so the release
// must remove the other.
func TestLateRequestLeavesNoEntryInTheQueue(t *testing.T) {
	suite.OnImages(t, suite.OldestAndNewest, func(t *testing.T, g *servers.Group) {
		for _, cause := range []string{"unanswered", "sent twice"} {
			t.Run(cause, func(t *testing.T) {
				nodes := g.Nodes(t, 1)
				server := app.Pools(t, nodes)[0]
				link := &lateLink{Faulty: protocoltest.Wrap(server), copies: cause == "sent twice"}
				link.FailListen(errors.New("no subscription yet"))
				holder := app.ClosingLocker(t, app.Locker(t, nodes)).NewMutex("lock", app.LongTimeout)
				app.Lock(t, holder)
				l := app.ClosingLocker(t, redlatch.New(link)).With(app.MediumTimeout)
				// A client that knows that the server has wait queues keeps its value after an unanswered request.
				admin.Do(t, nodes[0], "SET", "other", "another's", "EX", 3600)
				expect.Taken(t, "Lock", l.NewMutex("other", redlatch.WithMaxWait(100*time.Millisecond)).Lock(suite.Context(t)), 1)
				admin.Do(t, nodes[0], "DEL", "other")
				waiter := l.NewMutex("lock")
				done := app.LockInBackground(t, waiter)
				expect.Eventually(t, "a request is late", func() bool { return link.late.Load() != nil })
				link.FailListen(nil)
				entries := func() []string {
					members, err := redis.Strings(admin.Do(t, nodes[0], "ZRANGE", queueKey, 0, -1), nil)
					suite.Must(t, err)
					return members
				}
				expect.Eventually(t, "the client listens", func() bool {
					return slices.ContainsFunc(entries(), func(member string) bool { return strings.HasPrefix(member, "redlatch-") })
				})
				_, err := server.Ask(suite.Context(t), *link.late.Load())
				suite.Must(t, err)
				if got := entries(); len(got) != 2 {
					t.Fatalf("got the entries %q, want two", got)
				}
				app.Unlock(t, holder)
				suite.Must(t, <-done)
				app.Unlock(t, waiter)
				expect.NothingLeft(t, nodes)
			})
		}
	})
}

// A lateLink keeps the first request to join the wait queue of "lock", so that a test can deliver this request later.
type lateLink struct {
	*protocoltest.Faulty
	copies bool // a copy of the request reaches the server at once
	late   atomic.Pointer[protocol.Request]
}

// Ask implements [pool.Pool].
func (l *lateLink) Ask(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
	if !req.Wait || req.Name != "lock" || !l.late.CompareAndSwap(nil, &req) {
		return l.Faulty.Ask(ctx, req)
	}
	if !l.copies {
		return protocol.Answer{}, protocol.NoAnswer(req.Timeout)
	}
	a, err := l.Faulty.Ask(ctx, req)
	a.Resent = true
	return a, err
}
