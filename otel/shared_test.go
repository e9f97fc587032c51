package otel_test

import (
	"slices"
	"sync"
	"testing"
	"time"

	"go.opentelemetry.io/otel/attribute"

	"github.com/redlatch/redlatch"
)

// Two readers hold the lock, a writer waits, and a third reader waits behind the writer.
func TestReadersHaveTheirOwnSeries(t *testing.T) {
	onOneAndThree(t, func(w *world, writer *redlatch.Locker) {
		wantReaders := func(held, waiting string) {
			w.Helper()
			if got := w.series(); got["held{shared=true}"] != held || got["waiting{shared=true}"] != waiting {
				w.Errorf("got %v, want %s readers that hold and %s that wait", got, held, waiting)
			}
		}
		reader := writer.With(redlatch.WithShared())
		var calls sync.WaitGroup
		for _, l := range []*redlatch.Locker{reader, reader, writer, reader} {
			calls.Go(func() {
				if err := l.Do(w.Context(), "a", longWork); err != nil {
					w.Error(err)
				}
			})
			time.Sleep(time.Second)
		}
		wantReaders("2", "1")
		w.wantGauges("", "1")
		calls.Wait()
		wantReaders("0", "0")
		w.wantIdle("released")

		series := w.series()
		for name, want := range map[string]string{
			"hold.duration{outcome=released,shared=true}": "3 in 60s",
			"hold.duration{outcome=released}":             "1 in 20s",
			"configuration.conflicts{shared=true}":        "",
		} {
			if series[name] != want {
				w.Errorf("%s: got %q, want %q", name, series[name], want)
			}
		}
		shared := 0
		for _, span := range w.spans.Ended() {
			if slices.Contains(span.Attributes(), attribute.Bool("redlatch.shared", true)) {
				shared++
			}
		}
		if shared != 6 {
			w.Errorf("got %d spans of readers, want 6", shared)
		}
	})
}
