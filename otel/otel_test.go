package otel_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"
	"go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/otel"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/memory"
	"github.com/redlatch/redlatch/pool/pooltest"
)

// A world contains a Locker that uses nodes in memory, and the metrics and spans of its locks.
type world struct {
	*testing.T
	locker  *redlatch.Locker
	hook    redlatch.Hook
	hooks   redlatch.Option // the option that adds the hook to a lock
	metrics *metric.ManualReader
	spans   *tracetest.SpanRecorder
}

// inWorld runs f in a new world, in virtual time.
func inWorld(t *testing.T, pools []pool.Pool, options []otel.Option, f func(w *world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := &world{T: t, locker: redlatch.New(pools...), metrics: metric.NewManualReader(), spans: tracetest.NewSpanRecorder()}
		w.hook = otel.NewHook(append(options,
			otel.WithMeterProvider(metric.NewMeterProvider(metric.WithReader(w.metrics))),
			otel.WithTracerProvider(trace.NewTracerProvider(trace.WithSpanProcessor(w.spans))))...)
		w.hooks = redlatch.WithHooks(w.hook)
		f(w)
		if err := w.locker.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
}

// series returns the value of each series, by its name and attributes: "name{key=value}". The value of a histogram is
// the count and the sum: "2 in 1.5s".
func (w *world) series() map[string]string {
	w.Helper()
	synctest.Wait() // some events are reported in the background
	var all metricdata.ResourceMetrics
	if err := w.metrics.Collect(context.Background(), &all); err != nil {
		w.Fatal(err)
	}
	series := make(map[string]string)
	for _, scope := range all.ScopeMetrics {
		for _, m := range scope.Metrics {
			name := strings.TrimPrefix(m.Name, "redlatch.")
			switch data := m.Data.(type) {
			case metricdata.Histogram[float64]:
				for _, p := range data.DataPoints {
					series[name+text(p.Attributes)] = fmt.Sprintf("%d in %gs", p.Count, p.Sum)
				}
			case metricdata.Sum[int64]:
				for _, p := range data.DataPoints {
					series[name+text(p.Attributes)] = fmt.Sprint(p.Value)
				}
			default:
				w.Errorf("%s has the unexpected type %T", m.Name, m.Data)
			}
		}
	}
	return series
}

func text(set attribute.Set) string {
	var all []string
	for _, a := range set.ToSlice() {
		if a.Key != "redlatch.configuration" {
			all = append(all, fmt.Sprintf("%s=%v", strings.TrimPrefix(string(a.Key), "redlatch."), a.Value.AsInterface()))
		}
	}
	return "{" + strings.Join(all, ",") + "}"
}

func (w *world) want(want map[string]string) {
	w.Helper()
	got := w.series()
	for _, name := range slices.Sorted(maps.Keys(got)) {
		if got[name] != want[name] {
			w.Errorf("%s: got %s, want %q", name, got[name], want[name])
		}
	}
	for name := range want {
		if _, ok := got[name]; !ok {
			w.Errorf("got no series %s", name)
		}
	}
}

func (w *world) must(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

func TestMetricsOfAContendedLock(t *testing.T) {
	inWorld(t, []pool.Pool{memory.New()}, nil, func(w *world) {
		first, second := w.locker.NewMutex("a", w.hooks), w.locker.NewMutex("a", w.hooks)
		w.must(first.Lock(w.Context()))
		if err := second.TryLock(w.Context()); err == nil {
			t.Fatal("two clients hold the lock")
		}
		done := make(chan error)
		go func() { done <- second.Lock(w.Context()) }()
		time.Sleep(time.Second)
		w.want(map[string]string{
			"acquire.duration{outcome=acquired}":                "1 in 0s",
			"acquire.duration{error.type=taken,outcome=failed}": "1 in 0s",
			"held{}": "1", "waiting{}": "1", "lost{}": "0", "configuration.conflicts{}": "0",
		})
		first.Extend(w.Context())
		first.Unlock(w.Context())
		w.must(<-done)
		time.Sleep(2 * time.Second)
		second.Unlock(w.Context())
		w.want(map[string]string{
			"acquire.duration{outcome=acquired}":                "2 in 1s",
			"acquire.duration{error.type=taken,outcome=failed}": "1 in 0s",
			"extend.duration{}":                                 "1 in 0s",
			"release.duration{}":                                "2 in 0s",
			"hold.duration{outcome=released}":                   "2 in 3s",
			"held{}":                                            "0", "waiting{}": "0", "lost{}": "0", "configuration.conflicts{}": "0",
		})
	})
}

func TestMetricsOfALostLock(t *testing.T) {
	node := memory.New()
	inWorld(t, []pool.Pool{node}, []otel.Option{otel.WithLockName(strings.ToUpper)}, func(w *world) {
		w.locker.Do(w.Context(), "a", func(ctx context.Context) error {
			time.Sleep(time.Second)
			node.Clear()
			<-ctx.Done()
			return nil
		}, w.hooks)
		got := w.series()
		if lost, held := got["lost{lock.name=A}"], got["held{lock.name=A}"]; lost != "1" || held != "0" {
			t.Errorf("got %v, want one lost lock and no held lock", got)
		}
		if got["hold.duration{error.type=lost,lock.name=A,outcome=lost}"] == "" {
			t.Errorf("got %v, want the duration of the hold", got)
		}
	})
}

// A lock that the servers keep only because of WithMinHold does not count as held.
func TestMetricsOfARetainedLock(t *testing.T) {
	inWorld(t, []pool.Pool{memory.New()}, nil, func(w *world) {
		w.hook(w.Context(), redlatch.Event{Kind: redlatch.Acquired, Name: "a", HoldID: 1, Until: time.Now().Add(time.Minute)})
		w.hook(w.Context(), redlatch.Event{Kind: redlatch.Retained, Name: "a", HoldID: 1, Held: time.Second})
		w.want(map[string]string{
			"acquire.duration{outcome=acquired}": "1 in 0s",
			"release.duration{}":                 "1 in 0s",
			"hold.duration{outcome=retained}":    "1 in 1s",
			"held{}":                             "0", "waiting{}": "0", "lost{}": "0", "configuration.conflicts{}": "0",
		})
	})
}

func TestMetricsOfAFailingNode(t *testing.T) {
	faulty := pooltest.Wrap(memory.New())
	inWorld(t, []pool.Pool{memory.New(), memory.New(), faulty}, []otel.Option{otel.WithLockName(strings.ToUpper)}, func(w *world) {
		m := w.locker.NewMutex("a", w.hooks)
		turn := func() {
			w.must(m.Lock(w.Context()))
			m.Unlock(w.Context())
			time.Sleep(10 * time.Second)
		}
		faulty.Refuse(fmt.Errorf("the server is loading"))
		turn()
		if got := w.series(); got["node.failing{node=2}"] != "1" || got["node.failures{error.type=node_error,node=2}"] != "1" {
			t.Errorf("got %v, want one failing node", got)
		}
		faulty.Refuse(nil)
		turn()
		if got := w.series(); got["node.failing{node=2}"] != "0" || got["node.failures{error.type=node_error,node=2}"] != "1" {
			t.Errorf("got %v, want no failing node, and one earlier failure", got)
		}
	})
}

func TestMetricsOfConflictingClients(t *testing.T) {
	a, b, c := memory.New(), memory.New(), memory.New()
	inWorld(t, []pool.Pool{a, b, c}, nil, func(w *world) {
		left := redlatch.New(a) // still uses the old configuration
		for range 10 {
			w.must(left.Do(w.Context(), "a", func(context.Context) error { return nil }))
			w.must(w.locker.Do(w.Context(), "b", func(context.Context) error { return nil }, w.hooks))
			time.Sleep(time.Minute)
		}
		if got := w.series(); got["configuration.conflicts{}"] != "1" {
			t.Errorf("got %v, want one conflict", got)
		}
	})
}

// An expired lock stops counting as held, even without a call to Unlock.
func TestMetricsOfAnExpiredLock(t *testing.T) {
	inWorld(t, []pool.Pool{memory.New()}, nil, func(w *world) {
		m := w.locker.NewMutex("a", w.hooks, redlatch.WithExpiry(10*time.Second))
		w.must(m.Lock(w.Context()))
		time.Sleep(8 * time.Second)
		if err := m.Extend(w.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(8 * time.Second)
		if got := w.series(); got["held{}"] != "1" {
			t.Errorf("got %v while the lock is held, want one held lock", got)
		}
		time.Sleep(4 * time.Second)
		if got := w.series(); got["held{}"] != "0" {
			t.Errorf("got %v after the lock has expired, want no held lock", got)
		}
		spans := w.spans.Ended()
		if len(spans) != 2 || spans[1].Status().Code != codes.Error {
			t.Errorf("got the spans %v, want two, the second with an error", spans)
		}
		m.Unlock(w.Context()) // the lock has already expired, so this must not decrement the gauge again
		w.must(w.locker.NewMutex("b", w.hooks, redlatch.WithExpiry(10*time.Second)).Lock(w.Context()))
		if got := w.series(); got["held{}"] != "1" {
			t.Errorf("got %v while another lock is held, want one held lock", got)
		}
		time.Sleep(12 * time.Second)
		if got := w.series(); got["held{}"] != "0" {
			t.Errorf("got %v after the other lock has expired, want no held lock", got)
		}
	})
}

// If another client holds the lock, the span of the call is not marked as failed. If the call fails for another reason,
// the span is marked as failed.
func TestSpansOfFailedCalls(t *testing.T) {
	faulty := pooltest.Wrap(memory.New())
	inWorld(t, []pool.Pool{faulty}, nil, func(w *world) {
		m := w.locker.NewMutex("a", w.hooks)
		w.must(m.Lock(w.Context()))
		w.locker.NewMutex("a", w.hooks).TryLock(w.Context())
		faulty.Refuse(errors.New("the server is loading"))
		m.Extend(w.Context())
		w.locker.NewMutex("a", w.hooks).TryLock(w.Context())
		faulty.Refuse(nil)
		m.Unlock(w.Context())

		spans := w.spans.Ended()
		if len(spans) != 4 {
			t.Fatalf("got %d spans, want 4", len(spans))
		}
		for i, want := range []codes.Code{codes.Unset, codes.Unset, codes.Error, codes.Unset} {
			if got := spans[i].Status().Code; got != want {
				t.Errorf("span %d, %s: got the status %v, want %v", i, spans[i].Name(), got, want)
			}
		}
		if events := spans[3].Events(); len(events) != 1 || events[0].Name != "extend failed" {
			t.Errorf("got the events %v for the hold, want one failed extension", events)
		}
	})
}

func TestAttributes(t *testing.T) {
	options := []otel.Option{
		otel.WithAttributes(attribute.String("group", "eu")),
		otel.WithLockName(func(name string) string { return strings.TrimPrefix(name, "secret") }),
	}
	inWorld(t, []pool.Pool{memory.New()}, options, func(w *world) {
		w.must(w.locker.NewMutex("secret", w.hooks).Lock(w.Context()))
		w.must(w.locker.NewMutex("known", w.hooks).Lock(w.Context()))
		got := w.series()
		if got["held{group=eu}"] != "1" || got["held{group=eu,lock.name=known}"] != "1" {
			t.Errorf("got %v, want one lock with a name, and one without", got)
		}
	})
}

func TestSpanOfAStartDelay(t *testing.T) {
	inWorld(t, []pool.Pool{memory.New()}, nil, func(w *world) {
		nothing := func(context.Context) error { return nil }
		w.must(w.locker.Do(w.Context(), "a", nothing, w.hooks, redlatch.WithStartDelay(16*time.Second)))
		hold := w.spans.Ended()[1]
		attributes := attribute.NewSet(hold.Attributes()...)
		if got, _ := attributes.Value("redlatch.start_delay"); got.AsFloat64() != 16 {
			t.Errorf("got a start delay of %v in %s, want 16", got.AsInterface(), hold.Name())
		}
	})
}

func TestSpans(t *testing.T) {
	inWorld(t, []pool.Pool{memory.New()}, nil, func(w *world) {
		tracer := trace.NewTracerProvider(trace.WithSpanProcessor(w.spans)).Tracer("")
		ctx, request := tracer.Start(w.Context(), "request")
		start := time.Now()
		other := w.locker.NewMutex("a")
		w.must(other.Lock(w.Context()))
		time.AfterFunc(time.Second, func() { other.Unlock(w.Context()) })
		w.must(w.locker.Do(ctx, "a", func(context.Context) error {
			time.Sleep(time.Minute)
			return nil
		}, w.hooks, redlatch.WithFence()))
		request.End()

		spans := w.spans.Ended()
		if len(spans) != 3 {
			t.Fatalf("got %d spans, want 3", len(spans))
		}
		acquire, hold := spans[0], spans[1]
		for _, s := range []struct {
			trace.ReadOnlySpan
			name     string
			from, to time.Duration
			outcome  string
		}{
			{acquire, "redlatch.acquire", 0, time.Second, "acquired"},
			{hold, "redlatch.hold", time.Second, 61 * time.Second, "released"},
		} {
			if s.Name() != s.name || s.StartTime().Sub(start) != s.from || s.EndTime().Sub(start) != s.to {
				t.Errorf("got the span %s from %v to %v, want %s from %v to %v", s.Name(), s.StartTime().Sub(start), s.EndTime().Sub(start), s.name, s.from, s.to)
			}
			if s.Parent().SpanID() != request.SpanContext().SpanID() {
				t.Errorf("%s is not a child of the request", s.name)
			}
			attributes := attribute.NewSet(s.Attributes()...)
			for _, want := range []attribute.KeyValue{
				attribute.String("redlatch.lock.name", "a"),
				attribute.String("redlatch.configuration", "majority(#0)"),
				attribute.String("redlatch.outcome", s.outcome),
			} {
				if got, _ := attributes.Value(want.Key); got != want.Value {
					t.Errorf("%s has %s = %v, want %v", s.name, want.Key, got.AsInterface(), want.Value.AsInterface())
				}
			}
			if !attributes.HasValue("redlatch.fence") {
				t.Errorf("%s has no fencing token: %v", s.name, attributes.Encoded(attribute.DefaultEncoder()))
			}
		}
		if links := hold.Links(); len(links) != 1 || links[0].SpanContext.SpanID() != acquire.SpanContext().SpanID() {
			t.Errorf("got the links %v for the hold, want one to the span of the Lock", links)
		}
	})
}
