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
	length := burstStart + scale(w.expiry, 1.5)
	for i := range w.holders {
		q := w.newRequest(fmt.Sprint(prefix, "job:", i), length+w.about(w.expiry/10), nil)
		q.renewed = true
		q.cancelsEarly = w.context != "background" // the work outlasts every caller
		w.after(w.about(burstStart/5), q.serve)
	}
	for i := range w.burst {
		q := w.newRequest(fmt.Sprint(prefix, "message:", i), burstWork, nil)
		w.after(burstStart+w.about(time.Millisecond), q.serve)
	}
	for range w.flood {
		w.after(burstStart, func() {
			for end := time.Now().Add(length); time.Now().Before(end); {
				getPage(context.Background(), first)
			}
		})
	}
	for i := 0; w.gets && i < getCount; i++ {
		w.after(scale(length, w.random.Float64()), func() { w.get(first) })
	}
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
