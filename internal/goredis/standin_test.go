package goredis

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/driver"
)

// logs returns the ways in which hooks print an argument, by name.
func logs(t *testing.T) map[string]func(arg any) string {
	record := func(arg any) slog.Record {
		r := slog.NewRecord(time.Time{}, slog.LevelInfo, "command", 0)
		r.Add("arg", arg, "args", []any{arg})
		return r
	}
	all := map[string]func(any) string{
		"JSON": func(arg any) string {
			text, err := json.Marshal([]any{arg})
			return fmt.Sprint(string(text), err)
		},
		"slog as JSON": func(arg any) string {
			var log strings.Builder
			slog.NewJSONHandler(&log, nil).Handle(t.Context(), record(arg))
			return log.String()
		},
		"slog as text": func(arg any) string {
			var log strings.Builder
			slog.NewTextHandler(&log, nil).Handle(t.Context(), record(arg))
			return log.String()
		},
	}
	for _, format := range []string{"%v", "%+v", "%#v", "%d", "%8v"} {
		all[format] = func(arg any) string { return fmt.Sprintf(format, []any{arg}) }
	}
	return all
}

func TestLogShowsTheExpiryOfARenewal(t *testing.T) {
	args := []any{int64(8000)}
	addStamp(args, nil) // without a call, a log that counts as a write panics
	for name, log := range logs(t) {
		if got, want := log(args[0]), log(int64(8000)); got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
	if got, want := fmt.Sprintf("%s %[1]q", args[0]), `8000 "8000"`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestLogShowsTheArgumentBehindAMark(t *testing.T) {
	for name, log := range logs(t) {
		for _, original := range []any{int64(8000), ""} {
			m := newMark(new(driver.Outgoing), []any{original}, 0)
			if got, want := log(m), log(original); got != want {
				t.Errorf("%s: got %s, want %s", name, got, want)
			}
			if got := m.attempts(); got != unknown {
				t.Errorf("%s: got %d attempts, want an unknown number, because the hook might send its own copy", name, got)
			}
			m.MarshalBinary()
			log(m)
			if got := m.attempts(); got != 1 {
				t.Errorf("%s: got %d attempts after one write, want 1", name, got)
			}
		}
	}
}
