package search

import (
	"context"
	"fmt"
	"sync"
	"time"
)

// shardWorkers is the number of concurrent calls for the shards. They need more connections than a client has.
const shardWorkers = 32

// startShards makes the first process acquire many locks, the shards. The drop-in extends them all once, and Do keeps them
// for a minimum hold. The first server then restarts, and the last process tries each shard while it is still valid. That server
// loses its keys unnoticed, because a pause would hide a key that the other servers lack.
func (w *worker) startShards() {
	if w.shards == 0 {
		return
	}
	rival := w.newWorker(w.started[w.processes-1], "rival", w.processes*w.workers+1)
	held, tried := w.newShards(), rival.newShards()
	var prolonged time.Duration // when the locks receive their last expiry
	w.after(0, func() { inPool(held, (*request).acquireShard) })
	if w.api != "Do" {
		prolonged = scale(w.expiry, .55)
		w.after(prolonged, func() { inPool(held, func(q *request) { q.extend() }) })
	}
	w.after(prolonged+scale(w.expiry, .3), func() { w.fleet[0].replace(lostWrites, w.outage) })

	// A key that has missed the extension has expired by then. A refusal is the right result, so the counts omit it.
	w.after(prolonged+scale(w.expiry, .65), func() { inPool(tried, func(q *request) { q.tryShard() }) })
}

func (w *worker) newShards() (all []*request) {
	for i := range w.shards {
		q := w.newRequest(fmt.Sprint(prefix, "shard:", i), 0, nil)
		q.visit = q.arrive(q.id, q.name)
		q.minHold = w.api == "Do"
		all = append(all, q)
	}
	return all
}

// inPool calls f for each request in shardWorkers goroutines, and waits for them.
func inPool(all []*request, f func(*request)) {
	var workers sync.WaitGroup
	for first := range shardWorkers {
		workers.Go(func() {
			for i := first; i < len(all); i += shardWorkers {
				f(all[i])
			}
		})
	}
	workers.Wait()
}

func (q *request) acquireShard() {
	start := time.Now()
	err := q.tryShard()
	q.visit.returned(context.Background(), lockCall, start, err == nil, err)
}

// tryShard acquires the lock, and leaves it taken.
func (q *request) tryShard() error {
	ctx, start := context.Background(), time.Now()
	if q.minHold {
		err := q.keep(ctx, q, func() {}, func() {})
		if err == nil {
			q.visit.holdUntil(start.Add(q.expiry))
		}
		return err
	}
	err := q.lock(ctx)
	if err == nil {
		q.visit.holdUntil(q.mutex.Until())
	}
	return err
}
