package asone

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/recipes"
)

// This file contains the programs that call package recipes.

// turn is how long most work lasts. It is long beside a round trip, because only then can several servers be about as
// fast as one.
const turn = 20 * time.Millisecond

// longJob outlasts the slowest single try, so that no caller of a tick finds the lock free again.
const longJob = 4 * time.Second

// everyReplica is the schedule of a cron job.
var everyReplica = schedule{period: 100 * time.Millisecond, callers: replicas, runs: 1}

// handler places orders for three carts. Each request must succeed.
func handler(ctx context.Context, w *world) {
	carts := w.newResources(3)
	w.arrivals(ctx, turn, func(r *replica, choice int) error {
		cart := choice % len(carts)
		placeOrder := func(ctx context.Context, _ string) error { return carts[cart].use(turn)(ctx) }
		request := (&http.Request{Method: http.MethodPost}).WithContext(ctx)
		request.SetPathValue("cart", strconv.Itoa(cart))
		response := httptest.NewRecorder()
		recipes.CheckOut(r.locker, placeOrder)(response, request)
		if response.Code != http.StatusNoContent {
			return fmt.Errorf("status %d", response.Code)
		}
		return nil
	})
}

// hotMutex lets all replicas take turns with one Mutex.
func hotMutex(ctx context.Context, w *world) {
	cart := w.newResource(1)
	w.loops(ctx, func(r *replica) error {
		return recipes.LockAndUnlock(ctx, r.locker, cart.use(turn))
	})
}

// busyLock sends single tries to a lock that is nearly always taken.
func busyLock(ctx context.Context, w *world) {
	report := w.newResource(1)
	w.arrivals(ctx, 10*time.Millisecond, func(r *replica, _ int) error {
		return mayBeTaken(recipes.InsteadOfObtain(ctx, r.locker, "report", 8*time.Second, report.use(5*turn)))
	})
}

// duplicates delivers each message to several goroutines of each replica. One of them must process the message.
func duplicates(ctx context.Context, w *world) {
	deliveries := schedule{period: 200 * time.Millisecond, callers: 4 * replicas, runs: 1}
	w.ticks(ctx, deliveries, func(ctx context.Context, r *replica, t *tick) error {
		return mayBeTaken(recipes.InsteadOfObtain(ctx, r.locker, t.name, 8*time.Second, t.job(longJob)))
	})
}

func cron(ctx context.Context, w *world) { w.ticks(ctx, everyReplica, cleanUp) }

func cronInNewProcesses(ctx context.Context, w *world) {
	w.ticks(ctx, everyReplica, w.inNewProcess(cleanUp))
}

func cleanUp(ctx context.Context, r *replica, t *tick) error {
	return recipes.CleanUp(ctx, r.lockerFor(t.name), t.job(5*time.Millisecond))
}

// cronWithoutStandbys skips a tick that another replica has begun.
func cronWithoutStandbys(ctx context.Context, w *world) {
	w.ticks(ctx, everyReplica, func(ctx context.Context, r *replica, t *tick) error {
		return mayBeTaken(r.locker.Do(ctx, t.name, t.job(5*time.Millisecond), redlatch.WithNoWait(), redlatch.WithMinHold(time.Minute)))
	})
}

// daily runs the job of each day in one replica, while the others wait as standbys.
func daily(ctx context.Context, w *world) {
	var days journal
	w.ticks(ctx, everyReplica, func(ctx context.Context, r *replica, t *tick) error {
		return recipes.Daily(ctx, r.lockerFor(t.name), &days, t.name, t.job(turn))
	})
}

// cacheMisses lets many requests miss the same entry. One must compute the value, and all must receive it within a second.
func cacheMisses(ctx context.Context, w *world) {
	var values cache
	misses := schedule{period: 500 * time.Millisecond, callers: 10 * replicas, runs: 1}
	w.ticks(ctx, misses, func(ctx context.Context, r *replica, t *tick) error {
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		compute := func(ctx context.Context) (string, error) { return t.name, t.job(10 * turn)(ctx) }
		value, err := recipes.Cached(ctx, r.locker, &values, t.name, compute)
		if err == nil && value != t.name {
			return fmt.Errorf("got the value %q, want %q", value, t.name)
		}
		return err
	})
}

// leader lets the replicas lead in turn, each for long enough to renew its lock. Another replica must find the leader.
func leader(ctx context.Context, w *world) {
	const stepsPerTerm = 30
	scheduler := w.newResource(1)
	w.loops(ctx, func(r *replica) error {
		var candidate recipes.Leader
		return candidate.Run(ctx, r.locker, func(term context.Context) error {
			for step := 0; step < stepsPerTerm && candidate.Leads(); step++ {
				scheduler.use(5 * turn)(term)
				w.observe(ctx, func() error { return findLeader(ctx, w.neighbor(r), r.address) })
			}
			return context.Cause(term)
		})
	})
}

func findLeader(ctx context.Context, r *replica, want string) error {
	var got string
	recipes.FindLeader(ctx, r.locker, func(address string) { got = address })
	if got != want {
		return fmt.Errorf("got the leader %q, want %q", got, want)
	}
	return nil
}

// transfers moves money between random pairs of six accounts.
func transfers(ctx context.Context, w *world) {
	const n = 6
	all := w.newResources(n)
	w.arrivals(ctx, 30*time.Millisecond, func(r *replica, choice int) error {
		from := choice % n
		distance := 1 + choice/n%(n-1)
		to := (from + distance) % n
		pair := accountPair{from: all[from], to: all[to]}
		return recipes.Transfer(ctx, r.locker, pair, strconv.Itoa(from), strconv.Itoa(to), 1)
	})
}

// exportPermits is the number of permits in [recipes.LimitExports].
const exportPermits = 5

// exports keeps more than half of the permits in use.
func exports(ctx context.Context, w *world) {
	exporter := w.newResource(exportPermits)
	w.arrivals(ctx, turn, func(r *replica, _ int) error {
		return recipes.LimitExports(ctx, r.locker, exporter.share(3*turn))
	})
}

// exportsAtOnce begins one export too many at the same moment, without waiting. Each permit must be used.
func exportsAtOnce(ctx context.Context, w *world) {
	bursts := schedule{period: 200 * time.Millisecond, callers: exportPermits + 1, runs: exportPermits}
	w.ticks(ctx, bursts, func(ctx context.Context, r *replica, t *tick) error {
		locker := r.lockerFor(t.name).With(redlatch.WithNoWait())
		return mayBeTaken(recipes.LimitExports(ctx, locker, t.job(longJob)))
	})
}

// readers reads a catalog, which every fifth call writes.
func readers(ctx context.Context, w *world) {
	catalog := w.newResource(1 << 20) // any number of readers
	w.arrivals(ctx, turn, func(r *replica, choice int) error {
		if choice%5 == 0 {
			return r.locker.Do(ctx, "lock:catalog", catalog.use(turn))
		}
		return recipes.ReadTogether(ctx, r.locker, catalog.share(turn))
	})
}

// uploads hands each lock over to another replica.
func uploads(ctx context.Context, w *world) {
	upload := w.newResource(1)
	w.arrivals(ctx, 5*turn, func(r *replica, _ int) error {
		value, err := recipes.AcceptUpload(ctx, r.locker)
		if err != nil {
			return err
		}
		upload.use(5 * time.Millisecond)(ctx) // the lock stays held while the message travels
		return recipes.ConvertUpload(ctx, w.neighbor(r).locker, value, upload.use(turn))
	})
}

// thumbnails lets all replicas make the same thumbnail. A failed minority is no outage, so only one may run the work.
func thumbnails(ctx context.Context, w *world) {
	w.ticks(ctx, everyReplica, func(ctx context.Context, r *replica, t *tick) error {
		return mayBeTaken(recipes.DoEvenIfDown(ctx, r.locker, t.name, t.job(longJob)))
	})
}

// shards spreads shards over the replicas, the last of which joins after the servers have changed. Each replica must run
// its share from two seconds after the start, and again from two seconds after the join.
func shards(ctx context.Context, w *world) {
	const n, joinTime, settleTime = 12, 5 * time.Second, 2 * time.Second
	all := w.newResources(n)
	var shares [replicas]atomic.Int64
	var running sync.WaitGroup
	join := func(r *replica) {
		running.Go(func() {
			recipes.Spread(ctx, r.locker, "lock", n, func(ctx context.Context, shard int) {
				all[shard].enter(1)
				shares[r.number].Add(1)
				<-ctx.Done()
				shares[r.number].Add(-1)
				all[shard].leave(1)
			})
		})
	}
	watch := func(members int) {
		time.Sleep(settleTime)
		for range (joinTime - settleTime) / turn {
			for i := range members {
				w.observe(ctx, func() error {
					if got, want := shares[i].Load(), int64(n/members); got != want {
						return fmt.Errorf("replica %d runs %d shards, want %d", i, got, want)
					}
					return nil
				})
			}
			time.Sleep(turn)
		}
	}
	for _, r := range w.replicas[:replicas-1] {
		join(r)
	}
	watch(replicas - 1)
	join(w.replicas[replicas-1])
	watch(replicas)
	running.Wait()
}
