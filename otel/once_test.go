package otel_test

import (
	"context"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/memory"
)

func TestStandbyAppearsInNoMetric(t *testing.T) {
	inWorld(t, []pool.Pool{memory.New()}, nil, func(w *world) {
		go w.locker.Once(w.Context(), "job", time.Hour, func(context.Context) error {
			time.Sleep(time.Minute)
			w.want(nil)
			return nil
		})
		time.Sleep(time.Second)
		_, err := w.locker.Once(w.Context(), "job", time.Hour, context.Context.Err, w.hooks)
		w.must(err)
		w.want(nil)
	})
}

func TestOverrunCountsAsLost(t *testing.T) {
	inWorld(t, []pool.Pool{memory.New()}, nil, func(w *world) {
		m := w.locker.NewMutex("order", w.hooks, redlatch.WithExpiry(time.Second))
		w.must(m.Lock(w.Context()))
		time.Sleep(time.Minute)
		before := w.series()
		m.Unlock(w.Context())
		if after := w.series(); before["lost{}"] != "0" || after["lost{}"] != "1" || after["held{}"] != "0" {
			w.Errorf("got %v before Unlock and %v after it, want one loss at Unlock", before, after)
		}
	})
}
