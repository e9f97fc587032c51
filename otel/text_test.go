package otel_test

import (
	"errors"
	"strings"
	"testing"

	"go.opentelemetry.io/otel/attribute"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/display"
	"github.com/redlatch/redlatch/internal/proof/texts"
	"github.com/redlatch/redlatch/otel"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/memory"
)

func TestTelemetryKeepsText(t *testing.T) {
	named := []otel.Option{otel.WithLockName(func(name string) string { return name })}
	for _, name := range texts.Sample(20, 1<<20) {
		inWorld(t, []pool.Pool{memory.New()}, named, func(w *world) {
			m := w.locker.NewMutex(name, w.hooks)
			if err := errors.Join(m.Lock(w.Context()), m.Unlock(w.Context())); err != nil {
				w.Fatal(err)
			}
			if m := w.locker.NewMutex(name, w.hooks, redlatch.WithExpiry(-1)); m.Lock(w.Context()) == nil {
				w.Fatal("got a lock with a negative expiry")
			}
			want := display.Text(name)
			for series := range w.series() {
				if !texts.IsLine(series) || strings.HasPrefix(series, "held") && !strings.Contains(series, want) {
					w.Errorf("got the series %.200q, want a printable one with %.100q", series, want)
				}
			}
			if n := len(w.spans.Ended()); n != 3 {
				w.Errorf("got %d spans, want 3", n)
			}
			for _, span := range w.spans.Ended() {
				attributes := attribute.NewSet(span.Attributes()...)
				if got, _ := attributes.Value("redlatch.lock.name"); got.AsString() != want || !texts.IsLine(span.Status().Description) {
					w.Errorf("got the name %.100q and the status %.200q, want %.100q", got.AsString(), span.Status().Description, want)
				}
			}
		})
	}
}
