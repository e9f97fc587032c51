package integration

import (
	"errors"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/pool"
)

// A dataLoss describes one way to make a server lose a lock that it has granted.
type dataLoss struct {
	name          string
	before, after func(t *testing.T, p *pair) // called before and after the server grants the lock
}

// A pair contains the server that grants the lock, and the replica of this server if there is one.
type pair struct {
	group   *servers.Group
	primary *servers.Server
	replica *servers.Server
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func noop(*testing.T, *pair) {}

func killAndStart(t *testing.T, p *pair) { must(t, restart(p.primary)) }

// replicateAndDisconnect copies the data of the primary to a new replica, and then stops the replication, so that the
// replica misses later writes.
func replicateAndDisconnect(t *testing.T, p *pair) {
	p.replica = p.group.Spare(t, 1)[0]
	must(t, p.replica.Follow(p.primary))
	do(t, p.replica, "REPLICAOF", "127.0.0.1", "1") // no server listens on this address
}

// failOver kills the primary and promotes the replica.
func failOver(t *testing.T, p *pair) {
	must(t, p.primary.Kill())
	must(t, p.replica.Promote())
	p.primary = p.replica
}

// failOverAndBack promotes the replica, and makes the old primary a replica of the new one. When the old primary has
// received the data, failOverAndBack promotes it again.
func failOverAndBack(t *testing.T, p *pair) {
	must(t, p.replica.Promote())
	must(t, p.primary.Follow(p.replica))
	must(t, p.primary.Promote())
}

// awaitSingleReplicationID waits until the server no longer reports a second replication id. Such an id
// shows that a server was promoted.
func awaitSingleReplicationID(t *testing.T, s *servers.Server) {
	eventually(t, "the server has one replication id", func() bool {
		info, err := s.Info("replication")
		must(t, err)
		return info["second_repl_offset"] == "-1"
	})
}

// dataLosses lists the ways in which a server loses data. With -short, only the first four are tested.
var dataLosses = []dataLoss{
	{"restarted without data", noop, killAndStart},
	{"emptied", noop, func(t *testing.T, p *pair) { do(t, p.primary, "FLUSHALL") }},
	{"restarted with an old snapshot", func(t *testing.T, p *pair) { do(t, p.primary, "SAVE") }, killAndStart},
	{"replica promoted", replicateAndDisconnect, failOver},
	{"replica promoted, and the primary again", replicateAndDisconnect, failOverAndBack},
	{"replica promoted, and the primary again, which then frees its backlog", replicateAndDisconnect, func(t *testing.T, p *pair) {
		failOverAndBack(t, p)
		do(t, p.primary, "CONFIG", "SET", "repl-backlog-ttl", "1")
		awaitSingleReplicationID(t, p.primary)
	}},
	{"promoted without the data of its master, and then followed by a replica", func(t *testing.T, p *pair) {
		p.primary, p.replica = p.group.Spare(t, 1)[0], p.primary
		do(t, p.replica, "SLAVEOF", "127.0.0.1", "1") // the command that a Sentinel sends
	}, func(t *testing.T, p *pair) {
		p.primary, p.replica = p.replica, p.primary
		do(t, p.primary, "SLAVEOF", "NO", "ONE")
		must(t, p.replica.Follow(p.primary))
		awaitSingleReplicationID(t, p.primary)
	}},
	// The server becomes a replica of another master, and deletes its own data. It receives no new data, because the
	// master is empty, or because the server cannot read the master's newer data format.
	{"emptied by a master", noop, func(t *testing.T, p *pair) {
		host, port, err := engine.Lease(t, images[len(images)-1]).Spare(t, 1)[0].PeerAddr()
		must(t, err)
		do(t, p.primary, "REPLICAOF", host, port)
		eventually(t, "the server is empty", func() bool {
			size, err := p.primary.Do("DBSIZE")
			return err == nil && size == int64(0) // the server rejects commands while it loads data
		})
		must(t, p.primary.Promote())
		must(t, p.group.Spare(t, 1)[0].Follow(p.primary))
	}},
}

// A server that has just lost its data must grant no locks to clients that use the restart guard. The test checks this
// with many concurrent requests, while it flushes the server's scripts. A client without the restart guard is not
// protected: it acquires a lock that another client still holds. Once the duration of the restart guard has passed, the
// server grants locks to all clients again. Each new fencing token must be greater than all earlier tokens, despite the
// data loss.
func TestRestartGuard(t *testing.T) {
	onImages(t, oldestAndNewest, func(t *testing.T, g *servers.Group) {
		for _, loss := range unlessShort(dataLosses, dataLosses[:4]...) {
			t.Run(loss.name, func(t *testing.T) {
				t.Parallel()
				testRestart(t, g, loss)
			})
		}
	})
}

func testRestart(t *testing.T, g *servers.Group, loss dataLoss) {
	p := &pair{group: g, primary: g.Spare(t, 1)[0]}
	client := func(options ...redlatch.Option) *redlatch.Mutex {
		return locker(t, []*servers.Server{p.primary}).NewMutex("lock", append(options, longTimeout, redlatch.WithNoWait())...)
	}
	// This call makes the server create the key that stores the state of the restart guard. If the test adds a replica
	// later, the replica receives a copy of this key.
	must(t, awaitVote(t, p.primary, "before", time.Second))
	fences := fenceChecker{pair: p}
	fences.next(t)
	loss.before(t, p)
	first := client()
	lock(t, first)
	fences.next(t)
	fences.next(t)
	lost := clockOf(t, p.primary)
	loss.after(t, p)

	wantAllQuarantined(t, p.primary)
	if since := dataKeptSince(t, p.primary); since < lost {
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
	unlock(t, second)
	fences.next(t)
	fences.next(t)
	must(t, awaitVote(t, p.primary, "after", 2*time.Second))
}

// clockOf returns the time on the server's clock, in milliseconds since 1970.
func clockOf(t *testing.T, s *servers.Server) int64 {
	t.Helper()
	now, err := redis.Int64s(s.Do("TIME"))
	must(t, err)
	return now[0]*1000 + now[1]/1000
}

// dataKeptSince returns the timestamp that the restart guard has stored on s. The restart guard assumes that the server
// has lost no data since that time.
func dataKeptSince(t *testing.T, s *servers.Server) int64 {
	t.Helper()
	record, err := redis.String(s.Do("GET", guardKey))
	must(t, err)
	since, err := strconv.ParseInt(record[strings.LastIndexByte(record, ' ')+1:], 10, 64)
	must(t, err)
	return since
}

// wantAllQuarantined sends several requests for locks at the same time, and flushes the server's scripts meanwhile. It
// checks that the restart guard rejects all requests.
func wantAllQuarantined(t *testing.T, s *servers.Server) {
	t.Helper()
	const clients = 8
	errs := make([]error, clients)
	var all sync.WaitGroup
	for i := range clients {
		all.Go(func() { errs[i] = vote(t, s, "lock "+strconv.Itoa(i), time.Minute) })
	}
	do(t, s, "SCRIPT", "FLUSH")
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
	*pair
	last uint64
}

// next requests a fencing token, and checks that it is greater than the previous token.
func (c *fenceChecker) next(t *testing.T) {
	t.Helper()
	req := fencedAndGuarded
	req.Name, req.Guard, req.Fenced = "fenced", 0, true
	do(t, c.primary, "DEL", req.Name)
	a, err := pools(t, []*servers.Server{c.primary})[0].Ask(testContext(t), req)
	if err != nil || a.Fence <= c.last {
		t.Fatalf("got %+v, %v, want a fencing token greater than %d", a, err, c.last)
	}
	c.last = a.Fence
}

// vote asks the server for the named lock, using a restart guard of the given duration. It returns the error of the
// request.
func vote(t *testing.T, s *servers.Server, key string, guard time.Duration) error {
	a, err := pools(t, []*servers.Server{s})[0].Ask(testContext(t), pool.Request{
		Op: pool.Acquire, Name: key, Value: "v", Expiry: time.Minute, Timeout: testTimeout, Guard: guard,
	})
	if err == nil && (a.State != pool.Yes || !a.Guarded) {
		t.Errorf("%s: got %+v, want yes, with the guard applied", key, a)
	}
	return err
}

// awaitVote waits until the server grants locks to clients that use the restart guard with the given duration.
func awaitVote(t *testing.T, s *servers.Server, key string, guard time.Duration) error {
	// Poll, because the server sends no notification when the duration of the restart guard has passed on its clock.
	for deadline := time.Now().Add(testTimeout); ; time.Sleep(10 * time.Millisecond) {
		if err := vote(t, s, key, guard); !errors.Is(err, pool.ErrQuarantined) || time.Now().After(deadline) {
			return err
		}
	}
}

// The restart guard must not rely on uptime. A server that has been up for a long time can take the place of another
// server, and then lacks the locks that the other server granted.
func TestRestartGuardOfAReplacedServer(t *testing.T) {
	onImages(t, oldestAndNewest, func(t *testing.T, g *servers.Group) {
		const guard = time.Second
		s := g.Spare(t, 1)[0]
		// Poll until the server has been up for three seconds, which is longer than the restart guard lasts.
		for deadline := time.Now().Add(testTimeout); ; time.Sleep(10 * time.Millisecond) {
			info, err := s.Info("server")
			must(t, err)
			if up, _ := strconv.Atoi(info["uptime_in_seconds"]); up >= 3 {
				break
			}
			if time.Now().After(deadline) {
				t.Fatal("the server's uptime does not increase")
			}
		}
		if err := vote(t, s, "lock", guard); !errors.Is(err, pool.ErrQuarantined) {
			t.Errorf("got %v, want ErrQuarantined", err)
		}
		must(t, awaitVote(t, s, "lock", guard))
	})
}

// The replication id of a server changes when its first replica connects, and some time after its last replica has
// disconnected. The server loses no data in these cases, so it still grants locks to clients with the restart guard.
func TestRestartGuardIgnoresBacklogChanges(t *testing.T) {
	skipIfShort(t)
	onImages(t, oldestAndNewest, func(t *testing.T, g *servers.Group) {
		s := g.Spare(t, 2)
		must(t, awaitVote(t, s[0], "before", 2*time.Second))
		replid := func() string {
			info, err := s[0].Info("replication")
			must(t, err)
			return info["master_replid"]
		}
		ids := []string{replid()}
		must(t, s[1].Follow(s[0]))
		ids = append(ids, replid())
		must(t, vote(t, s[0], "a replica", 2*time.Second))
		do(t, s[0], "CONFIG", "SET", "repl-backlog-ttl", "1")
		must(t, s[1].Promote())
		// Poll until the replication id changes, because the server frees its replication backlog only after a delay.
		for deadline := time.Now().Add(testTimeout); replid() == ids[1]; time.Sleep(10 * time.Millisecond) {
			if time.Now().After(deadline) {
				t.Fatal("the server has not freed its replication backlog")
			}
		}
		if ids = append(ids, replid()); ids[0] == ids[1] || ids[1] == ids[2] {
			t.Errorf("got the replication ids %q, want a change each time", ids)
		}
		must(t, vote(t, s[0], "no replica", 2*time.Second))
		if err := vote(t, s[1], "promoted", 2*time.Second); !errors.Is(err, pool.ErrQuarantined) {
			t.Errorf("the promoted server: got %v, want ErrQuarantined", err)
		}
	})
}

// If the server's scripts were flushed, the client sends them again. The server still grants locks to clients with the
// restart guard.
func TestRestartGuardScriptsFlushed(t *testing.T) {
	onEachImage(t, func(t *testing.T, g *servers.Group) {
		s := g.Nodes(t, 1)[0]
		must(t, awaitVote(t, s, "before", time.Second))
		do(t, s, "SCRIPT", "FLUSH")
		must(t, vote(t, s, "after", time.Second))
	})
}
