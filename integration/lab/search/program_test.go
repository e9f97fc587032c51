package search

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"
)

// prefix begins the name of each lock.
const prefix = "lock:"

// A worker makes requests.
type worker struct {
	*run
	process
	id     string
	random *rand.Rand   // gives both runs of a pair the same requests
	serial atomic.Int64 // of the latest generated value
}

// newWorker returns a worker with the given stream of random numbers.
func (r *run) newWorker(p process, id string, stream int) *worker {
	return &worker{run: r, process: p, id: id, random: rand.New(rand.NewPCG(r.seed, uint64(2+stream)))}
}

// loop makes requests until the run is over. With a load, a request does not wait for the previous one.
func (w *worker) loop() {
	mutexes := map[string]mutex{}
	for i := 0; sleep(w.over, max(w.nextPause(), 1)); i++ {
		w.begun.Add(1)
		q := w.newRequest(w.nextName(i), w.about(w.hold), w.over)
		if w.reusesMutexes && w.load == 0 {
			q.mutex = cmp.Or(mutexes[q.name], q.mutex)
			mutexes[q.name] = q.mutex
		}
		if w.load > 0 {
			w.running.Go(q.serve)
		} else {
			q.serve()
		}
	}
}

func (w *worker) about(d time.Duration) time.Duration { return scale(d, .5+w.random.Float64()) }

func (w *worker) nextPause() time.Duration {
	if w.load > 0 {
		return scale(w.gap(), w.random.ExpFloat64())
	}
	return w.about(w.pause)
}

func (w *worker) nextName(request int) string {
	switch {
	case w.names == "per-worker":
		return prefix + w.id
	case w.names == "one":
		return prefix + "0"
	case w.names == "four", w.names == "mostly-unique" && w.random.IntN(4) == 0:
		return fmt.Sprint(prefix, w.random.IntN(4))
	}
	return fmt.Sprint(prefix, w.id, ":", request)
}

// generate never gives the same value to two requests that overlap.
func (w *worker) generate() (string, error) {
	if w.values == "worker" && w.load == 0 {
		return w.id, nil
	}
	return fmt.Sprint(w.id, "-", w.serial.Add(1)), nil
}
