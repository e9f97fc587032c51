package otel

import (
	"context"
	"strconv"
	"sync"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/trace"

	"github.com/redlatch/redlatch"
)

// expiryDelay is how long an expired lock still counts as held if no event reports its release or loss. This delay
// gives Do enough time to report a lost lock with a Lost event.
const expiryDelay = time.Second

// A hook reports metrics and traces. NewHook returns hook.handle.
type hook struct {
	config
	meter
	tracer trace.Tracer

	mu    sync.Mutex
	holds map[uint64]*hold                    // the locks that are held now, by HoldID; guarded by mu
	sets  map[series]metric.MeasurementOption // the cache of hook.with; guarded by mu
}

// maxSets is the maximum size of hook.sets. By default, OpenTelemetry limits a metric to this number of series.
const maxSets = 2000

type hold struct {
	span       trace.Span
	attributes metric.MeasurementOption // attributes of the gauge redlatch.held
	expiry     *time.Timer              // calls hook.end if the lock expires without an event
}

// handle implements redlatch.Hook.
func (h *hook) handle(ctx context.Context, e redlatch.Event) {
	now := time.Now()
	lock, locker := h.ofLock(e), series{configuration: e.Configuration}
	node := locker
	node.node = strconv.Itoa(e.Node)
	if e.Waited {
		h.waiting.Add(ctx, -1, h.with(lock))
	}
	switch e.Kind {
	case redlatch.Waiting:
		h.waiting.Add(ctx, 1, h.with(lock))
	case redlatch.Acquired:
		acquire := h.traceAcquire(ctx, e, now)
		h.acquire.Record(trace.ContextWithSpan(ctx, acquire), e.Took.Seconds(), h.with(lock.ended(e)))
		h.begin(ctx, e, now, acquire)
		// Start these metrics at 0. Prometheus computes rates from the difference between samples, so it would miss the
		// first event if the first sample were already 1.
		h.waiting.Add(ctx, 0, h.with(lock))
		h.lost.Add(ctx, 0, h.with(lock))
		h.conflicts.Add(ctx, 0, h.with(locker))
	case redlatch.AcquireFailed:
		acquire := h.traceAcquire(ctx, e, now)
		h.acquire.Record(trace.ContextWithSpan(ctx, acquire), e.Took.Seconds(), h.with(lock.ended(e)))
	case redlatch.Extended, redlatch.ExtendFailed:
		h.extend.Record(ctx, e.Took.Seconds(), h.with(lock.failed(e.Err)))
		h.extended(e)
	case redlatch.Delaying:
		h.delaying(e)
	case redlatch.Released, redlatch.Retained, redlatch.ReleaseFailed:
		h.release.Record(ctx, e.Took.Seconds(), h.with(lock.failed(e.Err)))
	case redlatch.Lost:
		h.lost.Add(ctx, 1, h.with(lock))
	case redlatch.NodeFailed:
		h.failures.Add(ctx, 1, h.with(node.failed(&redlatch.NodeError{Node: e.Node, Err: e.Err})))
		h.failing.follow(ctx, 1, node, h.with(node))
	case redlatch.NodeRecovered:
		h.failing.follow(ctx, -1, node, h.with(node))
	case redlatch.ConfigurationConflict:
		h.conflicts.Add(ctx, 1, h.with(locker))
	}
	h.failing.update(ctx)
	if e.Held > 0 {
		h.hold.Record(ctx, e.Held.Seconds(), h.with(lock.ended(e)))
		h.end(ctx, e)
	}
}

// with is a helper that converts s to the option that attaches its attributes to a measurement. It caches the options
// in h.sets, because creating an option takes longer than the rest of the hook.
func (h *hook) with(s series) metric.MeasurementOption {
	h.mu.Lock()
	defer h.mu.Unlock()
	set, ok := h.sets[s]
	if !ok {
		set = metric.WithAttributeSet(attribute.NewSet(s.attributes(h.attributes)...))
		if len(h.sets) < maxSets {
			h.sets[s] = set
		}
	}
	return set
}

// traceAcquire creates the span for a call to Lock that returned at the given time.
func (h *hook) traceAcquire(ctx context.Context, e redlatch.Event, now time.Time) trace.Span {
	_, span := h.tracer.Start(ctx, "redlatch.acquire", trace.WithTimestamp(now.Add(-e.Took)))
	h.describe(span, e)
	if e.Err != nil && errorType(e.Err) != taken {
		span.SetStatus(codes.Error, printable(e.Err.Error()))
	}
	span.End(trace.WithTimestamp(now))
	return span
}

// describe adds the attributes of a lock to a span, if the span is recorded.
func (h *hook) describe(span trace.Span, e redlatch.Event) {
	if !span.IsRecording() {
		return
	}
	span.SetAttributes(series{configuration: e.Configuration, lock: nameAttribute(e.Name), shared: e.Shared}.ended(e).attributes(h.attributes)...)
	if e.Fence != 0 {
		span.SetAttributes(attribute.Int64("redlatch.fence", int64(e.Fence)))
	}
}

// begin starts the redlatch.hold span of a newly acquired lock, and counts the lock as held.
func (h *hook) begin(ctx context.Context, e redlatch.Event, now time.Time, acquire trace.Span) {
	_, span := h.tracer.Start(ctx, "redlatch.hold", trace.WithTimestamp(now),
		trace.WithLinks(trace.Link{SpanContext: acquire.SpanContext()}))
	attributes := h.with(h.ofLock(e))
	h.held.Add(ctx, 1, attributes)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.holds[e.HoldID] = &hold{span, attributes, time.AfterFunc(time.Until(e.Until)+expiryDelay, func() {
		e.Kind, e.Err = 0, redlatch.ErrLost
		h.end(context.Background(), e) // the call is over, and a framework may have reused its context
	})}
}

// delaying marks the redlatch.hold span of a lock whose work begins after a start delay.
func (h *hook) delaying(e redlatch.Event) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if hold := h.holds[e.HoldID]; hold != nil {
		hold.span.SetAttributes(attribute.Float64("redlatch.start_delay", e.Delay.Seconds()))
	}
}

// extended handles an Extended or ExtendFailed event.
func (h *hook) extended(e redlatch.Event) {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch hold := h.holds[e.HoldID]; {
	case hold == nil: // this hook has not seen the Acquired event, or the lock's span has already ended
	case e.Err != nil:
		hold.span.AddEvent("extend failed", trace.WithAttributes(attribute.String("error.type", errorType(e.Err))))
	default:
		hold.expiry.Reset(time.Until(e.Until) + expiryDelay)
	}
}

// end finishes the lock's redlatch.hold span, and stops counting the lock as held. A second call does nothing.
func (h *hook) end(ctx context.Context, e redlatch.Event) {
	h.mu.Lock()
	hold := h.holds[e.HoldID]
	delete(h.holds, e.HoldID)
	h.mu.Unlock()
	if hold == nil {
		return
	}
	hold.expiry.Stop()
	h.held.Add(ctx, -1, hold.attributes)
	h.describe(hold.span, e)
	if e.Err != nil {
		hold.span.SetStatus(codes.Error, printable(e.Err.Error()))
	}
	hold.span.End()
}
