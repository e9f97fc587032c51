package faults

import (
	"errors"
	"strconv"
	"sync"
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
)

// A dataLoss describes one way to make a server lose a lock that it has granted.
type dataLoss struct {
	name          string
	before, after func(t *testing.T, p *admin.Pair) // called before and after the server grants the lock
}

func noop(*testing.T, *admin.Pair) {}

func killAndStart(t *testing.T, p *admin.Pair) { suite.Must(t, admin.Restart(p.Primary)) }

// failOverAndBack promotes the replica, and makes the old primary a replica of the new one. When the old primary has
// received the data, failOverAndBack promotes it again.
func failOverAndBack(t *testing.T, p *admin.Pair) {
	suite.Must(t, p.Replica.Promote())
	suite.Must(t, p.Primary.Follow(p.Replica))
	suite.Must(t, p.Primary.Promote())
}

// awaitSingleReplicationID waits until the server no longer reports a second replication id. Such an id
// shows that a server was promoted.
func awaitSingleReplicationID(t *testing.T, s *servers.Server) {
	expect.Eventually(t, "the server has one replication id", func() bool {
		info, err := s.Info("replication")
		suite.Must(t, err)
		return info["second_repl_offset"] == "-1"
	})
}

// dataLosses lists the ways in which a server loses data. With -short, only the first four are tested.
var dataLosses = []dataLoss{
	{"restarted without data", noop, killAndStart},
	{"emptied", noop, func(t *testing.T, p *admin.Pair) { admin.Do(t, p.Primary, "FLUSHALL") }},
	{"restarted with an old snapshot", func(t *testing.T, p *admin.Pair) { admin.Do(t, p.Primary, "SAVE") }, killAndStart},
	{"replica promoted", admin.ReplicateAndDisconnect, admin.FailOver},
	{"replica promoted, and the primary again", admin.ReplicateAndDisconnect, failOverAndBack},
	{"replica promoted, and the primary again, which then frees its backlog", admin.ReplicateAndDisconnect, func(t *testing.T, p *admin.Pair) {
		failOverAndBack(t, p)
		admin.Do(t, p.Primary, "CONFIG", "SET", "repl-backlog-ttl", "1")
		awaitSingleReplicationID(t, p.Primary)
	}},
	{"promoted without the data of its master, and then followed by a replica", func(t *testing.T, p *admin.Pair) {
		p.Primary, p.Replica = p.Group.Spare(t, 1)[0], p.Primary
		admin.Do(t, p.Replica, "SLAVEOF", "127.0.0.1", "1") // the command that a Sentinel sends
	}, func(t *testing.T, p *admin.Pair) {
		p.Primary, p.Replica = p.Replica, p.Primary
		admin.Do(t, p.Primary, "SLAVEOF", "NO", "ONE")
		suite.Must(t, p.Replica.Follow(p.Primary))
		awaitSingleReplicationID(t, p.Primary)
	}},
	// The server becomes a replica of another master, and deletes its own data. It receives no new data, because the
	// master is empty, or because the server cannot read the master's newer data format.
	{"emptied by a master", noop, func(t *testing.T, p *admin.Pair) {
		host, port, err := suite.Engine.Lease(t, suite.Images[len(suite.Images)-1]).Spare(t, 1)[0].PeerAddr()
		suite.Must(t, err)
		admin.Do(t, p.Primary, "REPLICAOF", host, port)
		expect.Eventually(t, "the server is empty", func() bool {
			size, err := p.Primary.Do("DBSIZE")
			return err == nil && size == int64(0) // the server rejects commands while it loads data
		})
		suite.Must(t, p.Primary.Promote())
		suite.Must(t, p.Group.Spare(t, 1)[0].Follow(p.Primary))
	}},
}

// A server that has just lost its data must grant no locks to clients that use the restart guard. The test checks this
// with many concurrent requests, while it flushes the server's scripts. A client without the restart guard is not
// protected: it acquires a lock that another client still holds. Once the duration of the restart guard has passed, the
// server grants locks to all clients again. Each new fencing token must be greater than all earlier tokens, despite the
// data loss.
func TestRestartGuard(t *testing.T) {
	suite.OnImages(t, suite.OldestAndNewest, func(t *testing.T, g *servers.Group) {
		for _, loss := range suite.UnlessShort(dataLosses, dataLosses[:4]...) {
			t.Run(loss.name, func(t *testing.T) {
				t.Parallel()
				testRestart(t, g, loss)
			})
		}
	})
}

func testRestart(t *testing.T, g *servers.Group, loss dataLoss) {
	p := &admin.Pair{Group: g, Primary: g.Spare(t, 1)[0]}
	client := func(options ...redlatch.Option) *redlatch.Mutex {
		return app.Locker(t, []*servers.Server{p.Primary}).NewMutex("lock", append(options, app.LongTimeout, redlatch.WithNoWait())...)
	}
	// This call makes the server create the key that stores the state of the restart guard. If the test adds a replica
	// later, the replica receives a copy of this key.
	suite.Must(t, app.AwaitVote(t, p.Primary, "before", time.Second))
	fences := fenceChecker{Pair: p}
	fences.next(t)
	loss.before(t, p)
	first := client()
	app.Lock(t, first)
	fences.next(t)
	fences.next(t)
	lost := clockOf(t, p.Primary)
	loss.after(t, p)

	wantAllQuarantined(t, p.Primary)
	if since := admin.DataKeptSince(t, p.Primary); since < lost {
		t.Errorf("the guard counts from %d ms before the server lost its data, want a time after that", lost-since)
	}
	guarded := client(redlatch.WithRestartGuard(time.Minute))
	if err := guarded.Lock(t.Context()); !errors.Is(err, pool.ErrQuarantined) {
		t.Errorf("with the guard: got %v, want ErrQuarantined", err)
	}
	second := client()
	if err := second.Lock(t.Context()); err != nil || !time.Now().Before(first.Until()) {
		t.Errorf("without the guard: got %v, want the lock, which the first client has for another %v", err, time.Until(first.Until()))
	}
	if err := guarded.Lock(t.Context()); !errors.Is(err, redlatch.ErrTaken) || errors.Is(err, pool.ErrQuarantined) {
		t.Errorf("with the guard, while another client has the key: got %v, want ErrTaken", err)
	}
	app.Unlock(t, second)
	fences.next(t)
	fences.next(t)
	suite.Must(t, app.AwaitVote(t, p.Primary, "after", 2*time.Second))
}

// clockOf returns the time on the server's clock, in milliseconds since 1970.
func clockOf(t *testing.T, s *servers.Server) int64 {
	t.Helper()
	now, err := redis.Int64s(s.Do("TIME"))
	suite.Must(t, err)
	return now[0]*1000 + now[1]/1000
}

// wantAllQuarantined sends several requests for locks at the same time, and flushes the server's scripts meanwhile. It
// checks that the restart guard rejects all requests.
func wantAllQuarantined(t *testing.T, s *servers.Server) {
	t.Helper()
	const clients = 8
	errs := make([]error, clients)
	var all sync.WaitGroup
	for i := range clients {
		all.Go(func() { errs[i] = app.Vote(t, s, "lock "+strconv.Itoa(i), time.Minute) })
	}
	admin.Do(t, s, "SCRIPT", "FLUSH")
	all.Wait()
	for i, err := range errs {
		if !errors.Is(err, pool.ErrQuarantined) {
			t.Errorf("client %d of %d: got %v, want ErrQuarantined", i, clients, err)
		}
	}
}

// A fenceChecker checks that each fencing token from the primary is greater than the previous one. It uses a different
// lock than the rest of the test.
type fenceChecker struct {
	*admin.Pair
	last uint64
}

// next requests a fencing token, and checks that it is greater than the previous token.
func (c *fenceChecker) next(t *testing.T) {
	t.Helper()
	req := app.FencedAndGuarded
	req.Name, req.Guard, req.Fenced = "fenced", 0, true
	admin.Do(t, c.Primary, "DEL", req.Name)
	a, err := app.Pools(t, []*servers.Server{c.Primary})[0].Ask(suite.Context(t), req)
	if err != nil || a.Fence <= c.last {
		t.Fatalf("got %+v, %v, want a fencing token greater than %d", a, err, c.last)
	}
	c.last = a.Fence
}

// The restart guard must not rely on uptime. A server that has been up for a long time can take the place of another
// server, and then lacks the locks that the other server granted.
func TestRestartGuardOfAReplacedServer(t *testing.T) {
	suite.OnImages(t, suite.OldestAndNewest, func(t *testing.T, g *servers.Group) {
		const guard = time.Second
		s := g.Spare(t, 1)[0]
		// Poll until the server has been up for three seconds, which is longer than the restart guard lasts.
		for deadline := time.Now().Add(suite.Timeout); ; time.Sleep(10 * time.Millisecond) {
			info, err := s.Info("server")
			suite.Must(t, err)
			if up, _ := strconv.Atoi(info["uptime_in_seconds"]); up >= 3 {
				break
			}
			if time.Now().After(deadline) {
				t.Fatal("the server's uptime does not increase")
			}
		}
		if err := app.Vote(t, s, "lock", guard); !errors.Is(err, pool.ErrQuarantined) {
			t.Errorf("got %v, want ErrQuarantined", err)
		}
		suite.Must(t, app.AwaitVote(t, s, "lock", guard))
	})
}

// The replication id of a server changes when its first replica connects, and some time after its last replica has
// disconnected. The server loses no data in these cases, so it still grants locks to clients with the restart guard.
func TestRestartGuardIgnoresBacklogChanges(t *testing.T) {
	suite.SkipIfShort(t)
	suite.OnImages(t, suite.OldestAndNewest, func(t *testing.T, g *servers.Group) {
		s := g.Spare(t, 2)
		suite.Must(t, app.AwaitVote(t, s[0], "before", 2*time.Second))
		replid := func() string {
			info, err := s[0].Info("replication")
			suite.Must(t, err)
			return info["master_replid"]
		}
		ids := []string{replid()}
		suite.Must(t, s[1].Follow(s[0]))
		ids = append(ids, replid())
		suite.Must(t, app.Vote(t, s[0], "a replica", 2*time.Second))
		admin.Do(t, s[0], "CONFIG", "SET", "repl-backlog-ttl", "1")
		suite.Must(t, s[1].Promote())
		// Poll until the replication id changes, because the server frees its replication backlog only after a delay.
		for deadline := time.Now().Add(suite.Timeout); replid() == ids[1]; time.Sleep(10 * time.Millisecond) {
			if time.Now().After(deadline) {
				t.Fatal("the server has not freed its replication backlog")
			}
		}
		if ids = append(ids, replid()); ids[0] == ids[1] || ids[1] == ids[2] {
			t.Errorf("got the replication ids %q, want a change each time", ids)
		}
		suite.Must(t, app.Vote(t, s[0], "no replica", 2*time.Second))
		if err := app.Vote(t, s[1], "promoted", 2*time.Second); !errors.Is(err, pool.ErrQuarantined) {
			t.Errorf("the promoted server: got %v, want ErrQuarantined", err)
		}
	})
}

// If the server's scripts were flushed, the client sends them again. The server still grants locks to clients with the
// restart guard.
func TestRestartGuardScriptsFlushed(t *testing.T) {
	suite.OnEachImage(t, func(t *testing.T, g *servers.Group) {
		s := g.Nodes(t, 1)[0]
		suite.Must(t, app.AwaitVote(t, s, "before", time.Second))
		admin.Do(t, s, "SCRIPT", "FLUSH")
		suite.Must(t, app.Vote(t, s, "after", time.Second))
	})
}
