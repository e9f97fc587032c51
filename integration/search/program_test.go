package search

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"
)

// prefix begins the name of each lock.
const prefix = "lock:"

// A worker makes requests. Each request acquires a lock, works, and releases the lock.
type worker struct {
	*run
	id       string
	random   *rand.Rand // gives both runs of a pair the same requests
	newMutex newMutex
	serial   atomic.Int64 // of the latest generated value
}

func (r *run) newWorker(process, i int, newMutex newMutex) *worker {
	return &worker{
		run:      r,
		id:       fmt.Sprintf("p%dw%d", process, i),
		random:   rand.New(rand.NewPCG(r.seed, uint64(2+process*r.workers+i))),
		newMutex: newMutex,
	}
}

// loop makes requests until the run is over. With a load, a request does not wait for the previous one.
func (w *worker) loop() {
	mutexes := map[string]mutex{}
	for i := 0; sleep(w.over, max(w.nextPause(), 1)); i++ {
		name := w.nextName(i)
		if mutexes[name] == nil || !w.reusesMutexes || w.load > 0 {
			mutexes[name] = w.newMutex(name, "", w.generate)
		}
		q := &request{worker: w, name: name, mutex: mutexes[name], work: w.about(w.hold)}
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

type request struct {
	*worker
	name  string
	mutex mutex
	work  time.Duration
	visit *visit
}

func (q *request) serve() {
	q.begun.Add(1)
	ctx, cancel := q.newContext()
	defer cancel()
	q.visit = q.arrive(q.id, q.name)
	if !q.lock(ctx) {
		q.visit.leave()
		return
	}
	if q.isOver() { // without its work, the request would make the later calls look too good
		q.visit.endWork(false)
		q.mutex.UnlockContext(context.Background())
		return
	}
	finished := q.workAndExtend(ctx)
	inTime := finished && ctx.Err() == nil
	if q.valid {
		q.visit.call(context.Background(), validCall, q.mutex.Valid)
	}
	q.visit.endWork(inTime)
	if q.release(ctx) {
		q.visit.leave()
	}
}

func (q *request) newContext() (context.Context, context.CancelFunc) {
	switch q.context {
	case "deadline":
		return context.WithTimeout(context.Background(), q.patience)
	case "cancellation":
		ctx, cancel := context.WithCancel(context.Background())
		time.AfterFunc(q.patience, cancel)
		return ctx, cancel
	}
	return context.Background(), func() {}
}

func (q *request) lock(ctx context.Context) bool {
	lock := q.mutex.LockContext
	if q.tryLock {
		lock = q.mutex.TryLockContext
	}
	start := time.Now()
	acquired := q.visit.call(ctx, lockCall, func() (bool, error) {
		err := lock(ctx)
		return err == nil, err
	})
	if overdue := time.Since(start) - q.patience; ctx.Err() != nil && q.load == 0 {
		// A Lock that ignores its context blocks the worker, so the requests that were due meanwhile have failed too.
		q.visit.record(lockCall, false, timed{n: int(overdue / (q.patience + q.pause))})
	}
	if acquired {
		q.visit.holdUntil(q.mutex.Until())
	}
	return acquired
}

// workAndExtend reports whether the work has finished.
func (q *request) workAndExtend(ctx context.Context) bool {
	interval := scale(q.expiry, q.every)
	end := time.Now().Add(q.work)
	switch q.keepAlive {
	case "inline":
		for time.Until(end) > interval {
			if !q.workFor(ctx, interval) || !q.extend() {
				return false
			}
		}
	case "joined", "unjoined":
		loop := &q.running
		if q.keepAlive == "joined" {
			loop = new(sync.WaitGroup)
			defer loop.Wait()
		}
		stop := make(chan struct{})
		defer close(stop)
		loop.Go(func() {
			for sleep(stop, interval) && q.extend() {
			}
		})
	}
	return q.workFor(ctx, time.Until(end))
}

// workFor returns false if the work is cut short.
func (q *request) workFor(ctx context.Context, d time.Duration) bool {
	var callerLeft <-chan struct{}
	if q.stops {
		callerLeft = ctx.Done()
	}
	select {
	case <-time.After(max(d, 1)):
		return true
	case <-callerLeft:
	case <-q.over:
		sleep(nil, q.work%time.Second) // otherwise all holders would call Unlock in the same instant
	}
	return false
}

func (q *request) extend() bool {
	extended := q.visit.call(context.Background(), extendCall, q.mutex.Extend)
	if extended {
		q.visit.holdUntil(q.mutex.Until())
	}
	return extended
}

// release reports whether the lock is certainly free again.
func (q *request) release(requestCtx context.Context) bool {
	ctx := context.Background()
	m := q.mutex
	switch q.unlock {
	case "expiry":
		return false
	case "UnlockContext":
		ctx = requestCtx
	case "WithValue":
		m = q.newMutex(q.name, m.Value(), q.generate)
	}
	return q.visit.call(ctx, unlockCall, func() (bool, error) { return m.UnlockContext(ctx) })
}
