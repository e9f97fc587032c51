// Package otel reports metrics and traces of locks to OpenTelemetry. A program creates one hook with [NewHook], and
// passes it to all its locks:
//
//	import redlatchotel "github.com/redlatch/redlatch/otel"
//
//	hooks := redlatch.WithHooks(redlatchotel.NewHook())
//	err := locker.Do(ctx, "nightly-report", writeReport, hooks)
//
// # Metrics
//
//	redlatch.acquire.duration         histogram  how long Lock and TryLock took, including the wait
//	redlatch.hold.duration            histogram  how long locks were held
//	redlatch.extend.duration          histogram  how long extensions took, including renewals in the background
//	redlatch.release.duration         histogram  how long releases took
//	redlatch.held                     gauge      locks that are held now
//	redlatch.waiting                  gauge      calls that are waiting for a lock
//	redlatch.lost                     counter    locks that a renewal or a release has found lost
//	redlatch.node.failing             gauge      nodes that are failing
//	redlatch.node.failures            counter    how often a node has begun to fail
//	redlatch.configuration.conflicts  counter    conflicting configurations of other clients that were found
//
// Durations are in seconds. To get the number of calls, use the count of a histogram. Metrics have these attributes,
// where applicable:
//
//	redlatch.configuration  the nodes of the Locker: majority(#0,#1,#2)
//	redlatch.lock.name      the name of the lock, only with WithLockName
//	redlatch.shared         true for a reader (see redlatch.WithShared); absent for a writer
//	redlatch.outcome        how a call or a hold has ended: see below
//	redlatch.node           the index of the node
//	error.type              the reason for a failure: see below
//
// For redlatch.acquire.duration, the attribute redlatch.outcome is "acquired" or "failed". For redlatch.hold.duration,
// it is "released", "retained" (kept for Once or WithMinHold), "release_failed" or "lost". A call of Once that stands by
// appears in no metric, unless it takes the job over or gives up.
//
// After a failure, a node counts as failing until a call finds that the node works again. That can take a long time if
// the program rarely uses locks. The call can belong to any Locker with the same hook and the same Redis client, so a
// program may create a Locker for each request. Each of these Lockers adds its own failure to redlatch.node.failures.
//
// A node also counts as failing while it pauses after a start, a restart or a failover. If an outage precedes the pause, each
// of the two adds a failure to redlatch.node.failures, and the pause has the error.type "quarantined".
//
// A successful renewal adds no span and no event to a trace.
//
// A lock that is neither extended nor released counts as held until a second after its expiry. Once the work is done, a
// lock no longer counts as held, even if the servers keep it for WithMinHold. Each reader counts as one held lock.
//
// # Traces
//
// Each call of Lock or TryLock has a span named redlatch.acquire. Each acquired lock has a span named redlatch.hold,
// which lasts as long as the lock is held. This span has a link to the span of the call that has acquired the lock.
// Both spans are children of the span in the caller's context.
//
// The spans have the same attributes as the metrics. They also have the name of the lock, and the attribute
// redlatch.fence with the fencing token. In a redlatch.hold span, the attribute redlatch.outcome can also be "expired".
// With redlatch.WithStartDelay, that span includes the delay, and the attribute redlatch.start_delay has its seconds.
// If a call fails because another client holds the lock, its span is not marked as failed.
//
// In spans and metrics, a name is cut after 1,024 bytes. A name is written as a quoted Go string if it contains invalid
// UTF-8 or characters that are not printable, begins with a quote, or begins or ends with a space.
//
// # Errors
//
// The attribute error.type is the first of these that applies:
//
//	config        the configuration is invalid
//	closed        the Locker was closed
//	taken         another client holds the lock
//	quarantined   nodes pause after a start, a restart or a failover, or because of redlatch.WithRestartGuard
//	no_answer     nodes have not answered in time
//	no_quorum     too few nodes have agreed
//	not_retained  the work is done, but the nodes might not retain the lock: see redlatch.WithMinHold
//	lost          the lock has expired, or the nodes have lost it
//	not_held      there was no lock to extend or to release
//	canceled      the caller's context was cancelled
//	timeout       the deadline of the caller's context has passed
//	node_error    a node cannot be reached, or has rejected a command
//	_OTHER        another error
package otel

import (
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/trace"

	"github.com/redlatch/redlatch"
)

// instrumentationName names the instrumentation scope of all metrics and spans.
const instrumentationName = "github.com/redlatch/redlatch/otel"

// An Option configures the hook that [NewHook] returns.
type Option func(*config)

type config struct {
	meters     metric.MeterProvider
	tracers    trace.TracerProvider
	lockName   func(string) string // nil if metrics do not contain the names of locks
	attributes []attribute.KeyValue
}

// WithMeterProvider makes the hook use p for metrics, instead of the global provider.
func WithMeterProvider(p metric.MeterProvider) Option { return func(c *config) { c.meters = p } }

// WithTracerProvider makes the hook use p for spans, instead of the global provider.
func WithTracerProvider(p trace.TracerProvider) Option { return func(c *config) { c.tracers = p } }

// WithLockName adds the attribute redlatch.lock.name to the metrics. The function maps the name of a lock to the value
// of the attribute, and must always return the same value for the same name. If it returns "", the metric does not have
// the attribute.
//
// Each value adds a series to every metric, so the function should return only a few different values. For example, it
// can return "order" for all locks whose names contain an order number. Spans always have the name of the lock.
func WithLockName(of func(name string) string) Option { return func(c *config) { c.lockName = of } }

// WithAttributes adds attributes to all metrics and spans, for example the name of the group of servers.
func WithAttributes(attributes ...attribute.KeyValue) Option {
	own := make([]attribute.KeyValue, len(attributes))
	for i, a := range attributes {
		own[i] = cloneAttribute(a)
	}
	return func(c *config) { c.attributes = append(c.attributes, own...) }
}

// NewHook returns a hook for [redlatch.WithHooks] that reports metrics and traces. Errors from the providers go to
// OpenTelemetry's error handler.
func NewHook(options ...Option) redlatch.Hook {
	c := config{meters: otel.GetMeterProvider(), tracers: otel.GetTracerProvider()}
	for _, option := range options {
		option(&c)
	}
	h := &hook{
		meter:  newMeter(c.meters),
		tracer: c.tracers.Tracer(instrumentationName),
		config: c,
		holds:  make(map[uint64]*hold),
		sets:   make(map[series]metric.MeasurementOption),
	}
	return h.handle
}
