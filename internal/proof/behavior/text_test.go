package behavior_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/check"
	"github.com/redlatch/redlatch/internal/display"
	"github.com/redlatch/redlatch/internal/owner"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/proof/texts"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/memory"
)

// An echoingServer puts a text into all that it reports, and refuses locks with a reply that contains the text.
type echoingServer struct {
	*memory.Node
	text string
}

func (s echoingServer) refusal() error { return &pool.ServerError{Message: "NOPERM " + s.text} }

func (s echoingServer) Ask(_ context.Context, req protocol.Request) (protocol.Answer, error) {
	if req.Op == protocol.Release {
		return protocol.Answer{State: protocol.Absent}, nil
	}
	return protocol.Answer{}, s.refusal()
}

func (s echoingServer) DryRun(context.Context, protocol.Request) error { return s.refusal() }

func (s echoingServer) Inspect(context.Context, time.Duration) (check.Inspection, error) {
	return check.Inspection{Server: "redis", Version: s.text, Role: s.text, RunID: s.text, Memory: check.Memory{Max: 1, Policy: "allkeys-" + s.text}}, nil
}

func (s echoingServer) Register(context.Context, protocol.Registration) (protocol.Registrations, error) {
	word := strings.NewReplacer(" ", "", "(", "", ")", "").Replace(s.text)
	return protocol.Registrations{Name: s.text, Configurations: []string{s.text, "majority(other-" + word + ")"}}, nil
}

// wantText checks that each line of an output is printable and short, and that the output contains the given parts.
func wantText(t *testing.T, output string, lines int, parts ...string) {
	t.Helper()
	all := strings.Split(strings.TrimSuffix(output, "\n"), "\n")
	if len(all) != lines {
		t.Errorf("got %.300q, want %d lines", output, lines)
	}
	for _, line := range all {
		if !texts.IsLine(line) {
			t.Errorf("got the line %.300q of %d bytes, want a short and printable line", line, len(line))
		}
	}
	for _, part := range parts {
		if !strings.Contains(output, part) {
			t.Errorf("got %.300q, want %.100q in it", output, part)
		}
	}
}

func TestErrorsAndLogsKeepText(t *testing.T) {
	for _, text := range texts.Sample(100, 1<<20) {
		var log bytes.Buffer
		logger := slog.New(slog.NewJSONHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug}))
		locker := redlatch.New(echoingServer{memory.New(), text}).With(redlatch.WithHooks(redlatch.LogTo(logger), func(_ context.Context, e redlatch.Event) {
			if e.Name != text {
				t.Errorf("got the name %.100q in an event, want %.100q", e.Name, text)
			}
		}))
		err := locker.NewMutex(text).TryLock(t.Context())
		locker.Close(t.Context())
		reply := display.Sentence("NOPERM " + text)
		wantText(t, err.Error(), 1, display.Quoted(text), reply)
		var refusal *pool.ServerError
		if !errors.As(err, &refusal) || refusal.Message != "NOPERM "+text {
			t.Errorf("%.100q: got no ServerError with the exact reply", text)
		}
		if log.Len() == 0 {
			t.Fatalf("%.100q: got no log", text)
		}
		for line := range strings.Lines(log.String()) {
			var record struct{ Lock, Error string }
			if err := json.Unmarshal([]byte(line), &record); err != nil || record.Lock != display.Text(text) {
				t.Errorf("got the name %.100q in the log (%v), want %.100q", record.Lock, err, text)
			}
			wantText(t, record.Error, 1, reply)
		}

		ctx, cancel := context.WithCancelCause(t.Context())
		cancel(errors.New(text))
		wantText(t, redlatch.New(memory.New()).NewMutex("job").Lock(ctx).Error(), 1, display.Sentence(text))
	}
}

func TestReportsKeepText(t *testing.T) {
	report := func(text string) check.Report {
		return redlatch.New(echoingServer{memory.New(), text}).Check(t.Context(), text)
	}
	lines := strings.Count(report("plain").String(), "\n")
	for _, text := range texts.Sample(100, 1<<20) {
		r := report(text)
		reply := display.Sentence("NOPERM " + text)
		wantText(t, r.String(), lines, display.Quoted(text), reply, display.Sentence("allkeys-"+text))
		wantText(t, r.Err().Error(), 1, display.Quoted(text), reply)
		if encoded, err := json.Marshal(r); err != nil || len(encoded) > 64<<10 || bytes.Contains(encoded, []byte(`\ufffd`)) {
			t.Errorf("%.100q: got %d bytes of JSON (%v), want a short report without replaced characters", text, len(encoded), err)
		}
	}
}

// A secret in base64 can have the form of a value, and a program can mistake the name of its key for that of a lock.
func TestErrorsShowOnlySignedValues(t *testing.T) {
	for value, shown := range map[string]bool{
		owner.NewSource("Sesame").Next():           true,
		owner.NewSource("Sesame").Retained("", 0):  true,
		"Sesame/Pf2iQm3kNRfI1mYxZ5xGwA4=":          false,
		"Bearer Sesame/Pf2iQm3kNRfI1mYxZ5xGwA4=":   false,
		"Sesame/Pf2iQm3kNRfI1mYxZ5xGwA4=/retained": false,
	} {
		node := locktest.PoolFunc(func(context.Context, protocol.Request) (protocol.Answer, error) {
			return protocol.Answer{State: protocol.Other, Owner: value, TTL: time.Hour}, nil
		})
		err := redlatch.New(node).NewMutex("session").TryLock(t.Context())
		failed, found := errors.AsType[*redlatch.NodeError](err)
		if !found || strings.Contains(err.Error(), "Sesame") != shown || (failed.Owner != "") != shown {
			t.Errorf("%q: got %v and %+v, want the holder shown: %v", value, err, failed, shown)
		}
	}
}
