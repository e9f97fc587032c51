package otel_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/memory"
	"github.com/redlatch/redlatch/pool/pooltest"
)

func TestMetricsOfARestart(t *testing.T) {
	node := memory.New()
	server := pooltest.Wrap(node)
	inWorld(t, []pool.Pool{server}, nil, func(w *world) {
		do := func(options ...redlatch.Option) error {
			return w.locker.Do(w.Context(), "a", func(context.Context) error { return nil }, append(options, w.hooks)...)
		}
		wantSeries := func(name, want string) {
			t.Helper()
			if series := w.series(); !strings.HasPrefix(series[name], want) {
				t.Errorf("%s: got %q, want %q, among %v", name, series[name], want, series)
			}
		}
		w.must(do())
		time.Sleep(time.Second)
		server.Refuse(errors.New("connection refused"))
		do(redlatch.WithNoWait())
		node.Clear()
		server.Refuse(nil)
		do(redlatch.WithNoWait())
		wantSeries("acquire.duration{error.type=quarantined,outcome=failed}", "1 in ")
		wantSeries("node.failing{node=0}", "1")

		w.must(do())
		wantSeries("node.failing{node=0}", "0")
		wantSeries("node.failures{error.type=quarantined,node=0}", "1")
		wantSeries("waiting{}", "0")
	})
}

func TestRenewalsOfALeaderStayOutOfTraces(t *testing.T) {
	inWorld(t, []pool.Pool{memory.New()}, nil, func(w *world) {
		w.must(w.locker.Lead(w.Context(), "a", func(context.Context) error {
			time.Sleep(time.Minute + time.Millisecond)
			return nil
		}, w.hooks))
		if got := w.series()["extend.duration{}"]; got != "22 in 0s" {
			t.Errorf("got the renewals %q, want 22", got)
		}
		spans := w.spans.Ended()
		if len(spans) != 2 || len(spans[1].Events()) != 0 {
			t.Errorf("got %d spans, want one for the acquire, and one without events for the hold", len(spans))
		}
	})
}
