package asone

import (
	"context"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/private"
	"github.com/redlatch/redlatch/redsync"
	"github.com/redlatch/redlatch/redsync/redis"
)

// replicas is greater than zones, so that two replicas share a zone.
const replicas = 4

// A world contains the servers and the replicas of one play.
type world struct {
	guard    time.Duration
	servers  []*server
	replicas []*replica
	record   *record
}

// play runs a program on a layout in virtual time, and returns what has happened.
func play(t *testing.T, p program, l layout) *record {
	var played *record
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(l)
		time.AfterFunc(changeTime, func() {
			for i, next := range l.later {
				w.servers[i].enter(next)
			}
		})
		// A deadline would tell the library when the play ends.
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(playTime, cancel)
		p.run(ctx, w)
		w.shutDown(t)
		played = w.record
	})
	return played
}

func newWorld(l layout) *world {
	w := &world{guard: l.guard, record: newRecord()}
	for i, first := range l.servers {
		s := newServer(i%zones, l.extraTrips[i])
		s.enter(first)
		w.servers = append(w.servers, s)
	}
	for i := range replicas {
		w.replicas = append(w.replicas, w.startReplica(i))
	}
	return w
}

// startReplica returns a new process, which has its own links and knows nothing about the servers.
func (w *world) startReplica(number int) *replica {
	var pools []redis.Pool
	for _, s := range w.servers {
		pools = append(pools, s.connect(number%zones))
	}
	r := &replica{
		number:  number,
		address: "replica-" + strconv.Itoa(number),
		guard:   func(private.Mutex) {},
		dropIn:  redsync.New(pools...),
	}
	if w.guard > 0 { // a guard of 0 would turn the default protection off
		r.guard = redlatch.WithRestartGuard(w.guard)
	}
	r.locker = r.dropIn.Redlatch().With(r.guard, redlatch.WithOwner(r.address))
	return r
}

// neighbor returns a replica other than r.
func (w *world) neighbor(r *replica) *replica { return w.replicas[(r.number+1)%replicas] }

// shutDown ends all goroutines of the play, as package synctest requires.
func (w *world) shutDown(t *testing.T) {
	for _, s := range w.servers {
		s.enter(healthy)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for _, r := range w.replicas {
		if err := r.locker.Close(ctx); err != nil {
			t.Errorf("Close: %v", err)
		}
	}
	time.Sleep(time.Minute) // for the pending releases of replicas that have exited
}

// A replica is one process of a program.
type replica struct {
	number  int
	address string
	guard   redlatch.Option
	dropIn  *redsync.Redsync
	locker  *redlatch.Locker
}

// lockerFor returns a Locker whose locks belong to one tick, although the recipes have fixed names.
func (r *replica) lockerFor(tick string) *redlatch.Locker {
	return r.locker.With(redlatch.WithPrefix(tick + ":"))
}

// dropInMutex returns a Mutex of the drop-in.
func (r *replica) dropInMutex(name string) *redsync.Mutex {
	return r.dropIn.NewMutex(name, redsync.WithRedlatch(r.guard))
}

// exit closes the Locker as the guide advises.
func (r *replica) exit() {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	r.locker.Close(ctx) // fails if a server cannot confirm its releases
}
