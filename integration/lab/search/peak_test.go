package search

import (
	"context"
	"fmt"
	"time"
)

const (
	burstStart = time.Second // the long holders have their locks by then
	burstWork  = 20 * time.Millisecond
	getLimit   = 1500 * time.Millisecond
	getCount   = 50
)

// startPeak starts the long holders, the GETs, the flood and the burst, which share the clients of the worker's process.
// They continue after the run is over, because a delayed renewal loses its lock only at the expiry.
func (w *worker) startPeak(first client) {
	length := w.floodStart() + scale(w.expiry, 1.5)
	for range w.warm {
		w.after(0, func() { getPage(context.Background(), first) })
	}
	for i := range w.holders {
		q := w.newRequest(fmt.Sprint(prefix, "job:", i), length+w.about(w.expiry/10), nil)
		q.renewed = true
		q.cancelsEarly = w.context != "background" // the work outlasts every caller
		w.after(w.holderStart(i), q.serve)
	}
	for i := range w.burst {
		q := w.newRequest(fmt.Sprint(prefix, "message:", i), burstWork, nil)
		w.after(burstStart+w.about(time.Millisecond), q.serve)
	}
	for range w.flood {
		w.after(w.floodStart(), func() {
			for end := time.Now().Add(burstStart + scale(w.expiry, 1.5)); time.Now().Before(end); {
				getPage(context.Background(), first)
			}
		})
	}
	for i := 0; w.gets && i < getCount; i++ {
		w.after(scale(length, w.random.Float64()), func() { w.get(first) })
	}
}

// holderStart returns when the long holder with the given index begins.
func (w *worker) holderStart(i int) time.Duration {
	if w.spread {
		return scale(w.expiry/3, ratio(i, w.holders))
	}
	return w.about(burstStart / 5)
}

// floodStart leaves each library the time to acquire all locks, and to renew them once.
func (s *setup) floodStart() time.Duration {
	if s.flood == 0 {
		return burstStart
	}
	return burstStart + s.expiry*2/3
}

// after calls f when the duration d has passed in virtual time.
func (r *run) after(d time.Duration, f func()) {
	r.running.Go(func() {
		time.Sleep(d)
		f()
	})
}

func (w *worker) get(c client) {
	ctx, cancel := context.WithTimeout(context.Background(), getLimit)
	defer cancel()
	v := w.arrive(w.id, page)
	defer v.leave()
	v.call(ctx, getCall, func() (bool, error) { return getPage(ctx, c) })
}
