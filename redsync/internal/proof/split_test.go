package proof_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	ownredigo "github.com/go-redsync/redsync/v4/redis/redigo"
	redigo "github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool/memory"
	"github.com/redlatch/redlatch/redsync"
	"github.com/redlatch/redlatch/redsync/redis"
)

// nodeTimeout is the node timeout for the default expiry.
const nodeTimeout = expiry / 20

// inZone returns a new process that reaches the node of its zone first. The function fault changes its link to the last node.
func (w *world) inZone(zone int, fault func(*protocoltest.Faulty)) *redsync.Redsync {
	var pools []redis.Pool
	for i, node := range w.nodes {
		link := protocoltest.Wrap(node)
		if i != zone {
			link.Delay(time.Millisecond, time.Millisecond)
		}
		w.faulty = append(w.faulty, link)
		pools = append(pools, native{link})
	}
	fault(w.faulty[len(w.faulty)-1])
	return redsync.New(pools...)
}

// wantOneWinner makes all calls at the same time.
func (w *world) wantOneWinner(calls []func() error) {
	w.Helper()
	errs := make([]error, len(calls))
	var all sync.WaitGroup
	for i, call := range calls {
		all.Go(func() { errs[i] = call() })
	}
	all.Wait()

	losers := slices.DeleteFunc(errs, func(err error) bool { return err == nil })
	if len(losers) != len(calls)-1 {
		w.Errorf("got the errors %q from %d calls, want one winner", losers, len(calls))
	}
	for _, err := range losers {
		if !errors.Is(err, redsync.ErrFailed) {
			w.Errorf("got %v, want a taken lock", err)
		}
	}
}

// acquires returns how many acquires node i has received from w.rs.
func (w *world) acquires(i int) int {
	others := func(req protocol.Request) bool { return req.Op != protocol.Acquire }
	return len(slices.DeleteFunc(w.faulty[i].Requests(), others))
}

// The processes are new, so they do not know which node has failed.
func TestOneOfSimultaneousTriesWins(t *testing.T) {
	faults := map[string]func(*protocoltest.Faulty){
		"healthy": func(*protocoltest.Faulty) {},
		"dead":    func(link *protocoltest.Faulty) { link.Refuse(syscall.ECONNREFUSED) },
		"hung":    (*protocoltest.Faulty).Hang,
	}
	tries := map[string]func(*redsync.Redsync) func() error{
		"TryLock":   func(rs *redsync.Redsync) func() error { return rs.NewMutex(name).TryLock },
		"WithTries": func(rs *redsync.Redsync) func() error { return rs.NewMutex(name, redsync.WithTries(1)).Lock },
		"long expiry": func(rs *redsync.Redsync) func() error {
			return rs.NewMutex(name, redsync.WithExpiry(time.Hour)).TryLock
		},
		"short expiry": func(rs *redsync.Redsync) func() error {
			return rs.NewMutex(name, redsync.WithExpiry(time.Second)).TryLock
		},
		"hard limit": func(rs *redsync.Redsync) func() error {
			return rs.NewMutex(name, redsync.WithTimeoutFactor(0.02)).TryLock
		},
	}
	for state, fault := range faults {
		for kind, try := range tries {
			t.Run(state+"/"+kind, func(t *testing.T) {
				inWorld(t, 3, func(w *world) {
					var calls []func() error
					for replica := range 4 {
						calls = append(calls, try(w.inZone(replica%3, fault)))
					}
					w.wantOneWinner(calls)
				})
			})
		}
	}
}

// The leftover key keeps the vote split, and nine requests would take at least 1.8 s.
func TestSplitVotesEndWithTheTimeLimitOfATry(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.take(0)
		w.faulty[1].Delay(0, 100*time.Millisecond)
		w.faulty[2].Refuse(syscall.ECONNREFUSED)
		start := time.Now()
		w.wantShape(w.rs.NewMutex(name).TryLock(), "node 2: connection refused; node taken 0")
		const cleanup = 250 * time.Millisecond
		if took, most := time.Since(start), 2*nodeTimeout+cleanup; took > most {
			w.Errorf("TryLock took %v, want at most %v", took, most)
		}
		if got := w.acquires(0); got < 2 {
			w.Errorf("TryLock has asked %d times, want at least 2", got)
		}
		time.Sleep(time.Second)
		if keys := w.nodes[1].Keys(); len(keys) > 0 {
			w.Errorf("node 1 has the keys %v, want none", keys)
		}
	})
}

// The second request meets a stall, for which a first request would wait for the whole expiry.
func TestStallAfterASplitVoteEndsWithTheTimeLimit(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.take(0)
		w.faulty[1].Delay(0, 10*time.Millisecond)
		w.faulty[2].Refuse(syscall.ECONNREFUSED)
		time.AfterFunc(15*time.Millisecond, w.faulty[1].Hang)
		start := time.Now()
		w.wantShape(w.rs.NewMutex(name).TryLock(), "node 2: connection refused; node taken 0")
		if took := time.Since(start); took != 2*nodeTimeout {
			w.Errorf("TryLock took %v, want %v", took, 2*nodeTimeout)
		}
	})
}

func TestTryLockGeneratesOneValueInASplitVote(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.take(0)
		w.faulty[2].Refuse(syscall.ECONNREFUSED)
		values := 0
		m := w.rs.NewMutex(name, redsync.WithGenValueFunc(func() (string, error) { values++; return "worker", nil }))
		w.wantShape(m.TryLock(), "node 2: connection refused; node taken 0")
		if asked := w.acquires(0); values != 1 || asked != 1 {
			w.Errorf("got %d values and %d acquires, want 1 of each", values, asked)
		}
	})
}

func TestTryLockOnOneNodeIsAPlainSet(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		w.take(0)
		w.wantShape(w.rs.NewMutex(name).TryLock(), "taken[0]")
		if sent := w.faulty[0].Requests(); len(sent) != 1 || sent[0].Explain {
			w.Errorf("got the requests %+v, want one acquire without Explain", sent)
		}
	})
}

// Each call makes the last of its counted tries itself, even behind other goroutines.
func TestLastTryOfEachGoroutineAsksTheNodes(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.take(0, 1, 2)
		const calls = 50
		var all sync.WaitGroup
		for range calls {
			all.Go(func() {
				m := w.rs.NewMutex(name, redsync.WithRedlatch(redlatch.WithMaxWait(time.Second)))
				w.wantShape(m.Lock(), "taken[0 1 2]")
			})
		}
		time.Sleep(time.Second - time.Millisecond)
		before := w.acquires(0)
		all.Wait()
		if got := w.acquires(0) - before; got < calls {
			w.Errorf("got %d last tries, want %d", got, calls)
		}
	})
}

// A redigoConn imitates a connection of redigo to a node, with the commands that redsync's own pool sends for a try.
type redigoConn struct {
	redigo.Conn
	node *memory.Node
	link *protocoltest.Faulty
	gets *atomic.Int32
}

func (redigoConn) Err() error   { return nil }
func (redigoConn) Close() error { return nil }

func (c redigoConn) Do(command string, args ...any) (any, error) {
	req := protocol.Request{Op: protocol.Release, Name: name, Expiry: expiry}
	switch command {
	case "": // the pool flushes the connection
		return nil, nil
	case "GET":
		c.gets.Add(1)
		return c.node.Keys()[name], nil
	case "SET":
		req.Op, req.Value = protocol.Acquire, args[1].(string)
	default:
		if args[1] != 1 {
			return nil, redigo.Error("NOPERM no helper keys")
		}
		req.Value = args[3].(string)
	}
	a, err := c.link.Ask(context.Background(), req)
	switch {
	case err != nil, a.State != protocol.Yes && req.Op == protocol.Acquire:
		return nil, err
	case req.Op == protocol.Acquire:
		return "OK", nil
	}
	return int64(1), nil
}

// withOwnPools is like inZone, for a program that has kept the pools of redsync. It counts their GETs.
func (w *world) withOwnPools(zone int, gets *atomic.Int32) *redsync.Redsync {
	var pools []redis.Pool
	for i, node := range w.nodes {
		conn := redigoConn{node: node, link: protocoltest.Wrap(node), gets: gets}
		if i != zone {
			conn.link.Delay(time.Millisecond, time.Millisecond)
		}
		pools = append(pools, ownredigo.NewPool(&redigo.Pool{Dial: func() (redigo.Conn, error) { return conn, nil }}))
	}
	return redsync.New(pools...)
}

// SET NX does not report the competitor, so these pools read its value, but only among several nodes.
func TestOneOfSimultaneousTriesWinsWithOwnPools(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		inWorld(t, nodes, func(w *world) {
			var gets atomic.Int32
			var calls []func() error
			for zone := range 3 {
				calls = append(calls, w.withOwnPools(zone, &gets).NewMutex(name).TryLock)
			}
			w.wantOneWinner(calls)
			if nodes == 1 && gets.Load() > 0 {
				w.Errorf("the only node has received %d GETs, want none", gets.Load())
			}
		})
	}
}

// A newcomer that takes a free key ahead of the first waiter splits the vote. It may do so only if its tries could end too soon.
func TestNewcomerWithEnoughTriesDefersToWaiters(t *testing.T) {
	long := redsync.WithRetryDelay(50 * time.Millisecond)
	unknown := redsync.WithRetryDelayFunc(func(int) time.Duration { return time.Millisecond })
	for title, c := range map[string]struct {
		options []redsync.Option
		defers  bool
	}{
		"default":        {nil, true},
		"long delay":     {[]redsync.Option{long}, true},
		"few tries":      {[]redsync.Option{long, redsync.WithTries(5)}, false},
		"short delay":    {[]redsync.Option{redsync.WithRetryDelay(time.Millisecond)}, false},
		"no delay":       {[]redsync.Option{redsync.WithRetryDelay(0)}, false},
		"replaced delay": {[]redsync.Option{long, unknown}, false},
	} {
		t.Run(title, func(t *testing.T) {
			inWorld(t, 3, func(w *world) {
				w.take(w.all()...)
				if err := w.rs.NewMutex(name, c.options...).Lock(); err == nil {
					w.Fatal("got the lock, want an error")
				}
				got := slices.ContainsFunc(w.faulty[0].Requests(), func(req protocol.Request) bool { return req.Defers })
				if got != c.defers {
					w.Errorf("got a request that defers: %t, want %t", got, c.defers)
				}
			})
		})
	}
}
