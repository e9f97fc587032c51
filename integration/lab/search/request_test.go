package search

import (
	"context"
	"sync"
	"time"
)

// A request acquires a lock, works, and releases the lock.
type request struct {
	*worker
	name         string
	mutex        mutex // nil with Do
	work         time.Duration
	end          <-chan struct{} // cuts the work short; nil if the request outlasts the workers
	renewed      bool            // the request uses the keeper of its process
	cancelsEarly bool            // the context limits only the wait for the lock
	minHold      bool            // the keeper leaves the lock taken until an expiry after acquiring it

	visit  *visit
	cancel context.CancelFunc
	lost   <-chan struct{} // nil without a keeper
}

func (w *worker) newRequest(name string, work time.Duration, end <-chan struct{}) *request {
	q := &request{worker: w, name: name, work: work, end: end, renewed: w.api == "Do"}
	q.cancelsEarly = w.cancels > 0 && w.random.Float64() < w.cancels
	if w.newMutex != nil {
		q.mutex = w.newMutex(name, "", w.generate)
	}
	return q
}

func (q *request) serve() {
	ctx, cancel := q.newContext()
	defer cancel()
	q.cancel = cancel
	q.visit = q.arrive(q.id, q.name)
	if q.renewed {
		q.serveRenewed(ctx)
	} else {
		q.serveByHand(ctx)
	}
}

func (q *request) serveByHand(ctx context.Context) {
	start := time.Now()
	err := q.lock(ctx)
	q.lockReturned(ctx, start, err)
	if err != nil {
		return
	}
	q.visit.holdUntil(q.mutex.Until())
	ctx = q.contextOfWork(ctx)
	if isClosed(q.end) { // without its work, the request would make the later calls look too good
		q.visit.endWork(false)
		q.visit.unlock()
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
	if q.cancels > 0 {
		return context.WithCancel(context.Background())
	}
	return context.Background(), func() {}
}

// contextOfWork returns the context of a request that has acquired its lock.
func (q *request) contextOfWork(ctx context.Context) context.Context {
	if !q.cancelsEarly || ctx.Err() != nil {
		return ctx
	}
	q.cancel()
	return context.Background()
}

func (q *request) lock(ctx context.Context) error {
	if q.tryLock {
		return q.mutex.TryLockContext(ctx)
	}
	return q.mutex.LockContext(ctx)
}

// lockReturned counts the attempt to acquire the lock.
func (q *request) lockReturned(ctx context.Context, start time.Time, err error) {
	q.visit.returned(ctx, lockCall, start, err == nil, err)
	q.visit.endWait(err == nil && !isClosed(q.end))
	if blocksWorker := q.load == 0 && q.end != nil; blocksWorker && ctx.Err() != nil {
		// A Lock that ignores its context blocks the worker, so the requests that were due meanwhile have failed too.
		overdue := time.Since(start) - q.waitLimit()
		q.visit.record(lockCall, false, timed{N: int(overdue / (q.waitLimit() + q.pause))})
	}
	if err != nil {
		q.visit.leave()
	}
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
	case <-q.lost:
	case <-q.end:
		sleep(q.lost, q.work%time.Second) // otherwise all holders would call Unlock in the same instant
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
	q.visit.unlock()
	return q.visit.call(ctx, unlockCall, func() (bool, error) { return m.UnlockContext(ctx) })
}
