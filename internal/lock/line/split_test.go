package line_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/bubble"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/memory"
)

// splitVotes starts as many processes as there are nodes. All of them try to acquire the lock at the same time. The
// first request of each process arrives at a different node, so each process has the vote of one node, and none of them
// has a quorum.
func splitVotes(w *locktest.World, wrap func(pool.Pool) pool.Pool, options ...redlatch.Option) (all []*locktest.Waiter, processes []*locktest.Process) {
	const near, further = time.Millisecond, 2 * time.Millisecond
	for i := range w.Nodes {
		p := w.NewProcess()
		var pools []pool.Pool
		for k, link := range p.Links {
			link.Delay(further, time.Millisecond)
			if k == i {
				link.Delay(near, time.Millisecond)
			}
			pools = append(pools, wrap(link))
		}
		p.Locker = redlatch.New(pools...)
		processes = append(processes, p)
		w.FindQueues(p)
	}
	for _, p := range processes {
		all = append(all, w.StartLock(p.NewMutex(locktest.Name, options...)))
	}
	return all, processes
}

// If several clients have split the votes and none has a quorum, one of them acquires the lock within a second.
func TestSplitVoteIsResolved(t *testing.T) {
	for _, test := range []struct {
		nodes   string
		wrap    func(pool.Pool) pool.Pool
		options []redlatch.Option
	}{
		{"queues", withQueues, nil},
		{"queues, and no retries", withQueues, []redlatch.Option{locktest.WithRetryDelay(time.Hour)}},
		{"no notifications", withoutNotifications, nil},
		{"no queues", withoutQueues, nil},
	} {
		for _, n := range []int{2, 3, 4, 5} {
			t.Run(fmt.Sprintf("%s/N=%d", test.nodes, n), func(t *testing.T) {
				locktest.Run(t, n, func(w *locktest.World) {
					all, processes := splitVotes(w, test.wrap, test.options...)
					start := time.Now()
					for range all {
						var holder *locktest.Waiter
						for holder == nil {
							time.Sleep(time.Millisecond)
							for i, g := range all {
								if g != nil && g.Returned() {
									w.Must(g.Err)
									holder, all[i] = g, nil
								}
							}
							if took := time.Since(start); took > time.Second {
								w.Fatalf("after %v, no client has acquired the lock", took)
							}
						}
						w.Must(holder.Unlock(w.Context()))
						start = time.Now()
					}
					for _, p := range processes {
						w.Must(p.Close(context.Background()))
					}
					w.WantNoKeys()
					w.WantNoQueues()
				})
			})
		}
	}
}

// If the votes are split, the client with the most votes keeps its keys, and the other clients release theirs.
func TestSplitVoteGoesToTheClientWithMostNodes(t *testing.T) {
	locktest.Run(t, 4, func(w *locktest.World) {
		most, least := w.NewProcess(), w.NewProcess()
		w.FindQueues(most)
		w.FindQueues(least)
		most.Links[3].Refuse(locktest.ErrDown)
		least.Links[3].Refuse(locktest.ErrDown)
		for i := range 3 {
			first, second := most, least
			if i == 2 {
				first, second = least, most
			}
			first.Links[i].Delay(time.Millisecond, time.Millisecond)
			second.Links[i].Delay(2*time.Millisecond, time.Millisecond)
		}
		a := w.StartLock(most.NewMutex(locktest.Name, locktest.LongExpiry...))
		b := w.StartLock(least.NewMutex(locktest.Name, locktest.LongExpiry...))
		time.Sleep(20 * time.Millisecond)
		if !hasReleased(least) {
			w.Error("the client with fewer votes has not released them")
		}
		<-a.Done
		w.WantHolder([]*locktest.Waiter{a, b}, 0)
		if hasReleased(most) {
			w.Error("the client with more votes has released them")
		}
		w.Must(a.Unlock(w.Context()))
		<-b.Done
		w.Must(b.Err)
		w.Must(b.Unlock(w.Context()))
		w.WantNoKeys()
		w.Shutdown(most)
		w.Shutdown(least)
	})
}

func hasReleased(p *locktest.Process) bool {
	for _, link := range p.Links {
		for _, req := range link.Requests() {
			if req.Op == protocol.Release {
				return true
			}
		}
	}
	return false
}

// If two clients have the same number of votes, exactly one of them releases its keys.
func TestEvenlySplitVote(t *testing.T) {
	locktest.Run(t, 2, func(w *locktest.World) {
		all, processes := splitVotes(w, func(p pool.Pool) pool.Pool { return p }, locktest.LongExpiry...)
		time.Sleep(20 * time.Millisecond)
		if hasReleased(processes[0]) == hasReleased(processes[1]) {
			w.Errorf("both clients have released their votes, or neither has: %v", hasReleased(processes[0]))
		}
		first := 0
		if hasReleased(processes[0]) {
			first = 1
		}
		<-all[first].Done
		w.Must(all[first].Unlock(w.Context()))
		<-all[1-first].Done
		w.Must(all[1-first].Unlock(w.Context()))
	})
}

// If too few nodes answer to form a quorum, a waiting client releases its keys, and does not send more requests than
// usual.
func TestVotesAreReleasedWithoutAQuorum(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		w.Faulty[1].Refuse(locktest.ErrDown)
		w.Faulty[2].Refuse(locktest.ErrDown)
		g := w.StartLock(w.NewMutex(locktest.WithRetryDelay(100 * time.Millisecond)))
		time.Sleep(950 * time.Millisecond)
		if sent := len(w.TakeSent(0)); sent > 30 {
			w.Errorf("the client sent %d requests in a second, want at most 30", sent)
		}
		w.WantNoKeys()
		w.Faulty[1].Refuse(nil)
		<-g.Done
		w.Must(g.Err)
		w.Must(g.Unlock(w.Context()))
	})
}

// Clients that have split the vote ask again soon, even if their retry delays are long and the nodes have no wait
// queues.
func TestSplitVoteIsResolvedBetweenTries(t *testing.T) {
	for _, n := range []int{2, 3, 4, 5} {
		locktest.Run(t, n, func(w *locktest.World) {
			all, processes := splitVotes(w, withoutQueues, locktest.WithRetryDelay(time.Hour))
			time.Sleep(time.Second)
			holders := 0
			for _, g := range all {
				if g.Returned() {
					w.Must(g.Err)
					w.Must(g.Unlock(w.Context()))
					holders++
				}
			}
			if holders != 1 {
				w.Errorf("%d nodes: after a second %d clients have acquired the lock, want 1", n, holders)
			}
			for _, p := range processes {
				w.Must(p.Close(context.Background()))
			}
		})
	}
}

// If a client ranks first in a split vote, it sends eight more requests before it releases its keys.
func TestLeadingClientReleasesItsVotesInTheEnd(t *testing.T) {
	locktest.Run(t, 3, func(w *locktest.World) {
		w.FindQueues(&locktest.Process{Locker: w.Locker})
		for i, value := range []string{"~a", "~b"} { // greater than every generated value
			w.Nodes[i+1].Ask(context.Background(), protocol.Request{Op: protocol.Acquire, Name: locktest.Name, Value: value, Expiry: time.Hour})
			w.Faulty[i+1].Delay(0, time.Millisecond) // so that the free node answers first
		}
		w.TakeSent(0)
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		w.WantErr(w.NewMutex(locktest.LongExpiry...).Lock(ctx), redlatch.ErrTaken)
		if got := slices.Index(w.TakeSent(0), protocol.Release); got != 9 {
			w.Errorf("the client has released its vote after %d requests, want 9", got)
		}
	})
}

// One node grants the lock after the other nodes have refused it. The waiting client then releases the lock on this
// node, and keeps its places in the wait queues. If the answer of this node arrives very late, the client releases the
// lock there after its next request.
func TestLateVoteIsReleased(t *testing.T) {
	for _, test := range []struct {
		delay  time.Duration
		inTime bool
	}{{5 * time.Millisecond, true}, {30 * time.Millisecond, false}} {
		locktest.Run(t, 3, func(w *locktest.World) {
			w.FindQueues(&locktest.Process{Locker: w.Locker})
			w.Take(1, 2)
			w.Faulty[0].Delay(0, test.delay)
			g := w.StartLock(w.NewMutex())
			time.Sleep(time.Second) // Lock does not wait for the late answer to its first request
			w.TakeSent(0)
			time.Sleep(2 * time.Second)
			values := acquiredValues(w.Faulty[0])
			sent := w.TakeSent(0)
			if n := len(slices.DeleteFunc(slices.Clone(sent), func(op protocol.Op) bool { return op != protocol.Release })); n < 3 {
				w.Errorf("%v: the client has released its vote %d times in 2 s, want at least 3", test.delay, n)
			}
			if test.inTime && (len(slices.Compact(slices.Clone(sent))) != len(sent) || values > 1) {
				w.Errorf("%v: the client has sent %v and used %d values, want one release after each acquire, and one value", test.delay, sent, values)
			}
			w.Must(w.Locker.Close(context.Background()))
			<-g.Done
			w.WantErr(g.Err, redlatch.ErrClosed)
		})
	}
}

// A distantNode delays each message by a random duration between its minimum delay and twice that.
type distantNode struct {
	*memory.Node
	least  time.Duration
	mu     sync.Mutex
	random *rand.Rand
	asked  int
}

func (f *distantNode) delay() time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.least + time.Duration(f.random.Int64N(int64(f.least)))
}

func (f *distantNode) Ask(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
	f.mu.Lock()
	f.asked++
	f.mu.Unlock()
	time.Sleep(f.delay())
	a, err := f.Node.Ask(context.WithoutCancel(ctx), req)
	time.Sleep(f.delay())
	return a, err
}

func (f *distantNode) Listen(ctx context.Context, inbox string, up func(), handed func(value string)) error {
	return f.Node.Listen(ctx, inbox, up, func(value string) {
		d := f.delay()
		time.AfterFunc(d, func() { handed(value) })
	})
}

// contendOnDistantNodes makes each client acquire and release the same lock several times. It returns how long this
// took in total, and how many requests the clients sent.
func contendOnDistantNodes(t *testing.T, nodes, clients, rounds int, least time.Duration, seed uint64) (took time.Duration, asked int) {
	return contendAfter(t, func(*testing.T, []pool.Pool) {}, nodes, clients, rounds, least, seed)
}

// contendAfter is like contendOnDistantNodes, but first calls prepare with the pools of each client.
func contendAfter(t *testing.T, prepare func(*testing.T, []pool.Pool), nodes, clients, rounds int, least time.Duration, seed uint64) (took time.Duration, asked int) {
	bubble.Test(t, func(t *testing.T) {
		var all []*memory.Node
		for range nodes {
			all = append(all, memory.New())
		}
		var links []*distantNode
		var lockers []*redlatch.Locker
		for c := range clients {
			var pools []pool.Pool
			for i := range all {
				l := &distantNode{Node: all[i], least: least, random: rand.New(rand.NewPCG(seed, uint64(c<<8+i)))}
				links = append(links, l)
				pools = append(pools, l)
			}
			prepare(t, pools)
			lockers = append(lockers, redlatch.New(pools...))
		}
		start := time.Now()
		var wait sync.WaitGroup
		for _, l := range lockers {
			wait.Go(func() {
				for range rounds {
					m := l.NewMutex(locktest.Name, redlatch.WithExpiry(time.Minute)) // one node does not book either
					if err := m.Lock(t.Context()); err != nil {
						t.Errorf("after %v: %v", time.Since(start), err)
						return
					}
					if err := m.Unlock(t.Context()); err != nil {
						t.Error(err)
					}
				}
			})
		}
		wait.Wait()
		took = time.Since(start)
		for _, l := range links {
			asked += l.asked
		}
		for _, l := range lockers {
			l.Close(context.Background())
		}
	})
	return took, asked
}

// Several clients contend for a lock on distant nodes. With five nodes, they need at most 1.5 times as long as with one
// node, if both need two round trips for a handoff.
func TestContentionOnManyNodes(t *testing.T) {
	// A round trip takes 2 to 4 ms, or 10 to 20 ms.
	for _, least := range []time.Duration{time.Millisecond, 5 * time.Millisecond} {
		var alone, many time.Duration
		for seed := range uint64(5) {
			one, _ := contendOnDistantNodes(t, 1, 20, 3, least, seed)
			five, asked := contendOnDistantNodes(t, 5, 20, 3, least, seed)
			alone, many = alone+one, many+five
			if most := 8 * 20 * 3 * 5; asked > most {
				t.Errorf("%v, seed %d: %d requests, want at most %d", least, seed, asked, most)
			}
		}
		if many > alone*3/2 {
			t.Errorf("%v: contention took %v with five nodes, and %v with one", least, many, alone)
		}
	}
}

// Each process already waits for another lock on the first node alone, as it can during a move to two nodes. Unless the second
// node uses the same inbox, a release cannot name one next client to both nodes, and the votes split.
func TestEarlierSubscriptionDoesNotSlowContention(t *testing.T) {
	waitOnFirstNode := func(t *testing.T, pools []pool.Pool) {
		pools[0].Ask(t.Context(), protocol.Request{Op: protocol.Acquire, Name: "other", Value: "holder", Expiry: time.Hour})
		old := redlatch.New(pools[0])
		t.Cleanup(func() {
			time.Sleep(time.Second) // until the cancelled call has left the queue
			ctx, cancel := context.WithTimeout(context.Background(), time.Hour)
			defer cancel()
			old.Close(ctx)
		})
		go old.NewMutex("other").Lock(t.Context())
		time.Sleep(50 * time.Millisecond)
	}
	var usual, got time.Duration
	for seed := range uint64(3) {
		fresh, _ := contendOnDistantNodes(t, 2, 20, 3, time.Millisecond, seed)
		subscribed, _ := contendAfter(t, waitOnFirstNode, 2, 20, 3, time.Millisecond, seed)
		usual += fresh
		got += subscribed
	}
	if want := usual * 13 / 10; got > want {
		t.Errorf("got %v for all turns, want at most %v", got, want)
	}
}
