package redsync

import (
	"context"
	"maps"
	"slices"
	"testing"
	"time"

	redsyncredis "github.com/go-redsync/redsync/v4/redis"

	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/protocol"
)

// The scripts for wait queues return the same replies with every kind of redsync pool.
func TestQueueThroughRedsyncPools(t *testing.T) {
	suite.OnEachImage(t, func(t *testing.T, g *servers.Group) {
		pools := redsyncPools()
		for _, library := range slices.Sorted(maps.Keys(pools)) {
			t.Run(library, func(t *testing.T) {
				s := g.Nodes(t, 1)[0]
				conn, err := pools[library](t, s).Get(context.Background())
				if err != nil {
					t.Fatal(err)
				}
				defer conn.Close()
				ask := func(req protocol.Request, want protocol.Answer) {
					t.Helper()
					req.Name, req.Expiry = "lock \xff", time.Minute
					script, args, ok := req.QueueScript()
					if !ok {
						t.Fatal("there is no script")
					}
					reply, err := conn.Eval(redsyncredis.NewScript(2, script.Text, script.Hash), args...)
					if err != nil {
						t.Fatal(err)
					}
					a, err := req.QueueAnswer(plain(reply))
					a.TTL = 0
					if err != nil || a != want {
						t.Errorf("%+v: got %+v, %v, want %+v", req, a, err, want)
					}
				}
				ask(protocol.Request{Op: protocol.Acquire, Value: "a \x00", Wait: true}, protocol.Answer{State: protocol.Yes, Place: protocol.Joined})
				ask(protocol.Request{Op: protocol.Acquire, Value: "b", Wait: true}, protocol.Answer{State: protocol.Other, Place: protocol.Joined, Owner: "a \x00"})
				ask(protocol.Request{Op: protocol.Acquire, Value: "b", Wait: true, Again: true}, protocol.Answer{State: protocol.Other, Place: 1, Owner: "a \x00"})
				ask(protocol.Request{Op: protocol.Acquire, Value: "c", Wait: true}, protocol.Answer{State: protocol.Other, Place: protocol.Joined, Owner: "a \x00"})
				ask(protocol.Request{Op: protocol.Release, Value: "a \x00", HandOver: true, Next: " c"}, protocol.Answer{State: protocol.Yes})
				ask(protocol.Request{Op: protocol.Acquire, Value: "c", Wait: true, Again: true, ReportNext: true}, protocol.Answer{State: protocol.Yes, Place: protocol.Joined, Next: " b"})
				ask(protocol.Request{Op: protocol.Release, Value: "b", Again: true}, protocol.Answer{State: protocol.Other})
				ask(protocol.Request{Op: protocol.Release, Value: "c", HandOver: true}, protocol.Answer{State: protocol.Yes})
				ask(protocol.Request{Op: protocol.Release, Value: "c", HandOver: true}, protocol.Answer{State: protocol.Absent})
			})
		}
	})
}
