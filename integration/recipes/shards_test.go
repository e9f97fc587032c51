package recipes

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/memory"
	"github.com/redlatch/redlatch/pool/pooltest"
)

// settleTime is how long the shards may take to move after a replica has started or stopped.
const settleTime = 2 * time.Second

// A fleet consists of replicas that call Spread. The test fails if a shard runs twice at the same time.
type fleet struct {
	*testing.T
	servers []*memory.Node
	fault   func(*pooltest.Faulty) // applied to each link to the first server, or nil
	running []atomic.Int32         // for each shard
	starts  atomic.Int32           // of all shards
}

// A member is a replica of a fleet.
type member struct {
	links  []*pooltest.Faulty
	shards atomic.Int32
	stop   context.CancelFunc
}

func newFleet(t *testing.T, servers, shards int) *fleet {
	f := &fleet{T: t, running: make([]atomic.Int32, shards)}
	for range servers {
		f.servers = append(f.servers, memory.New())
	}
	return f
}

// join starts a replica that is 2 ms away from the servers. The end of the test stops the replica.
func (f *fleet) join() *member {
	m := new(member)
	var pools []pool.Pool
	for _, server := range f.servers {
		link := pooltest.Wrap(server)
		link.Delay(time.Millisecond, time.Millisecond)
		m.links, pools = append(m.links, link), append(pools, link)
	}
	if f.fault != nil {
		f.fault(m.links[0])
	}
	locker := redlatch.New(pools...).With(redlatch.WithMaxWait(time.Millisecond)) // a limit that is meant for other locks
	ctx, stop := context.WithCancel(f.Context())
	m.stop = stop
	var group sync.WaitGroup
	group.Go(func() {
		err := Spread(ctx, locker, "lock:mail", len(f.running), func(ctx context.Context, shard int) { f.work(ctx, m, shard) })
		if !errors.Is(err, context.Canceled) {
			f.Errorf("got %v, want the end of the context", err)
		}
		if n := m.shards.Load(); n > 0 {
			f.Errorf("Spread has returned while %d shards run", n)
		}
	})
	f.Cleanup(func() {
		m.eachLink(repair)
		group.Wait()
		locker.Close(context.Background())
	})
	return m
}

func (f *fleet) work(ctx context.Context, m *member, shard int) {
	if f.running[shard].Add(1) > 1 {
		f.Errorf("shard %d runs twice", shard)
	}
	f.starts.Add(1)
	m.shards.Add(1)
	<-ctx.Done()
	time.Sleep(time.Duration(1+shard%50) * time.Millisecond) // stopping takes a while
	m.shards.Add(-1)
	f.running[shard].Add(-1)
}

// wantEven waits for the duration d. The members must then run all shards, and their shares may differ by one.
func (f *fleet) wantEven(event string, d time.Duration, members ...*member) {
	f.Helper()
	time.Sleep(d)
	var shares []int
	total := 0
	for _, m := range members {
		share := int(m.shards.Load())
		shares, total = append(shares, share), total+share
	}
	if total != len(f.running) || slices.Max(shares)-slices.Min(shares) > 1 {
		f.Errorf("%v after %s: got the shares %v, want even shares of %d", d, event, shares, len(f.running))
	}
}

func (m *member) eachLink(change func(*pooltest.Faulty)) {
	for _, link := range m.links {
		change(link)
	}
}

func refuse(link *pooltest.Faulty) {
	link.Refuse(syscall.ECONNREFUSED)
	link.FailListen(syscall.ECONNREFUSED)
}

func repair(link *pooltest.Faulty) {
	link.Refuse(nil)
	link.FailListen(nil)
	link.Resume()
}

func TestSpreadEvensOut(t *testing.T) {
	for name, layout := range map[string]struct {
		servers int
		fault   func(*pooltest.Faulty)
	}{
		"one server":        {1, nil},
		"three servers":     {3, nil},
		"one of three down": {3, refuse},
		"one of three hung": {3, (*pooltest.Faulty).Hang},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFleet(t, layout.servers, 9) // with shares that are rounded up, a fourth replica would receive none
				f.fault = layout.fault
				a := f.join()
				f.wantEven("the start", settleTime, a)
				b, c := f.join(), f.join()
				f.wantEven("two joins", settleTime, a, b, c)
				d := f.join()
				f.wantEven("a join", settleTime, a, b, c, d)

				before := f.starts.Load()
				f.wantEven("no change", 2*expiry, a, b, c, d)
				if n := f.starts.Load() - before; n > 0 {
					t.Errorf("%d shards have restarted without a reason", n)
				}

				a.stop()
				f.wantEven("a stop", settleTime, b, c, d)
				b.eachLink(refuse)
				b.stop()
				f.wantEven("a kill", expiry+settleTime, c, d)
			})
		})
	}
}

func TestSpreadWithReplicaDisconnected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, 1, 9)
		a, b := f.join(), f.join()
		f.wantEven("the start", settleTime, a, b)
		a.eachLink(refuse)
		f.wantEven("the disconnection", expiry+settleTime, b)
		a.eachLink(repair)
		f.wantEven("the reconnection", expiry, a, b)
	})
}

func TestSpreadOutlastsAShortOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, 1, 9)
		a := f.join()
		f.wantEven("the start", settleTime, a)
		a.eachLink(refuse)
		f.wantEven("the start of the outage", time.Second, a)
		a.eachLink(repair)
		f.wantEven("the end of the outage", expiry, a)
		if got := f.starts.Load(); got != 9 {
			t.Errorf("got %d starts, want one for each of 9 shards", got)
		}
	})
}

func TestSpreadWithMoreReplicasThanShards(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, 1, 2)
		f.wantEven("the start", settleTime, f.join(), f.join(), f.join())
	})
}

func TestSetsOfShardsShareALockerAndItsPrefix(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := memory.New()
		locker := redlatch.New(server).With(redlatch.WithPrefix("app:"))
		ctx, stop := context.WithCancel(t.Context())
		var running atomic.Int32
		var group sync.WaitGroup
		for _, name := range []string{"lock:mail", "lock:index"} {
			group.Go(func() {
				Spread(ctx, locker, name, 3, func(ctx context.Context, _ int) {
					running.Add(1)
					<-ctx.Done()
					running.Add(-1)
				})
			})
		}

		time.Sleep(settleTime)
		if got := running.Load(); got != 6 {
			t.Errorf("got %d running shards, want 3 of each set", got)
		}
		for key := range server.Keys() {
			if !strings.HasPrefix(key, "app:lock:") {
				t.Errorf("got the key %q, want the prefix of the Locker", key)
			}
		}
		stop()
		group.Wait()
		locker.Close(t.Context())
	})
}

func TestSpreadReturnsFinalErrors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		work := func(ctx context.Context, _ int) { <-ctx.Done() }
		if err := Spread(t.Context(), redlatch.New(), "lock:mail", 2, work); !errors.Is(err, redlatch.ErrConfig) {
			t.Errorf("without a server: got %v, want ErrConfig", err)
		}
		locker := redlatch.New(memory.New())
		time.AfterFunc(time.Second, func() { locker.Close(context.Background()) })
		if err := Spread(t.Context(), locker, "lock:mail", 2, work); !errors.Is(err, redlatch.ErrClosed) {
			t.Errorf("after Close: got %v, want ErrClosed", err)
		}
	})
}
