package otel_test

import (
	"errors"
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"

	"go.opentelemetry.io/otel/attribute"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/otel"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/memory"
)

func TestTelemetryKeepsText(t *testing.T) {
	named := []otel.Option{otel.WithLockName(func(name string) string { return name })}
	full := strings.Repeat("a", 1024)
	for name, want := range map[string]string{
		"report-2456s":             "report-2456s",
		`größe:注文 %s \n"`:          `größe:注文 %s \n"`,
		"x\njob":                   `"x\njob"`,
		`"x\njob"`:                 `"\"x\\njob\""`,
		"job ":                     `"job "`,
		"a\x1b[2J\x00":             `"a\x1b[2J\x00"`,
		"a\u202eb":                 `"a\u202eb"`,
		"a\xff\xe5\x90":            `"a\xff\xe5\x90"`,
		full:                       full,
		full[1:] + "ö":             full[1:] + "... (1025 bytes)",
		strings.Repeat("a", 1<<20): full + "... (1048576 bytes)",
	} {
		inWorld(t, []pool.Pool{memory.New()}, named, func(w *world) {
			m := w.locker.NewMutex(name, w.hooks)
			if err := errors.Join(m.Lock(w.Context()), m.Unlock(w.Context())); err != nil {
				w.Fatal(err)
			}
			if m := w.locker.NewMutex(name, w.hooks, redlatch.WithExpiry(-1)); m.Lock(w.Context()) == nil {
				w.Fatal("got a lock with a negative expiry")
			}
			for series := range w.series() {
				if !isLine(series) || strings.HasPrefix(series, "held") && !strings.Contains(series, want) {
					w.Errorf("got the series %.200q, want a printable one with %.100q", series, want)
				}
			}
			if n := len(w.spans.Ended()); n != 3 {
				w.Errorf("got %d spans, want 3", n)
			}
			for _, span := range w.spans.Ended() {
				attributes := attribute.NewSet(span.Attributes()...)
				if got, _ := attributes.Value("redlatch.lock.name"); got.AsString() != want || !isLine(span.Status().Description) {
					w.Errorf("got the name %.100q and the status %.200q, want %.100q", got.AsString(), span.Status().Description, want)
				}
			}
		})
	}
}

// isLine reports whether an output is valid UTF-8, has only printable characters, and has a moderate length.
func isLine(output string) bool {
	hidden := func(r rune) bool { return !strconv.IsPrint(r) }
	return len(output) <= 16<<10 && utf8.ValidString(output) && !strings.ContainsFunc(output, hidden)
}
