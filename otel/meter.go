package otel

import (
	"errors"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/metric"
)

// A meter contains the instruments of all metrics.
type meter struct {
	acquire, hold, extend, release metric.Float64Histogram
	held, waiting                  metric.Int64UpDownCounter
	failing                        *failingGauge
	lost, failures, conflicts      metric.Int64Counter
}

// These are the upper bounds of the buckets of the histograms, in seconds. lockBuckets is for the time spent waiting
// for a lock or holding it. requestBuckets is for the durations of single requests to the nodes.
var (
	lockBuckets    = []float64{.001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30, 60, 300, 1800, 3600}
	requestBuckets = []float64{.0001, .00025, .0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5}
)

// newMeter creates the instruments. If an instrument cannot be created, it measures nothing, and OpenTelemetry's error
// handler receives the error.
func newMeter(provider metric.MeterProvider) meter {
	var errs []error
	from := provider.Meter(instrumentationName)
	histogram := func(name, about string, bounds []float64) metric.Float64Histogram {
		i, err := from.Float64Histogram(name, metric.WithUnit("s"), metric.WithDescription(about), metric.WithExplicitBucketBoundaries(bounds...))
		errs = append(errs, err)
		return i
	}
	gauge := func(name, unit, about string) metric.Int64UpDownCounter {
		i, err := from.Int64UpDownCounter(name, metric.WithUnit(unit), metric.WithDescription(about))
		errs = append(errs, err)
		return i
	}
	counter := func(name, unit, about string) metric.Int64Counter {
		i, err := from.Int64Counter(name, metric.WithUnit(unit), metric.WithDescription(about))
		errs = append(errs, err)
		return i
	}
	m := meter{
		acquire: histogram("redlatch.acquire.duration", "How long Lock and TryLock took.", lockBuckets),
		hold:    histogram("redlatch.hold.duration", "How long locks were held.", lockBuckets),
		extend:  histogram("redlatch.extend.duration", "How long extensions took.", requestBuckets),
		release: histogram("redlatch.release.duration", "How long releases took.", requestBuckets),

		held:    gauge("redlatch.held", "{lock}", "Locks that are held now."),
		waiting: gauge("redlatch.waiting", "{call}", "Calls of Lock that wait now."),
		failing: newFailingGauge(gauge("redlatch.node.failing", "{node}", "Nodes that fail now.")),

		lost:      counter("redlatch.lost", "{lock}", "Locks that were lost while Do, Lead or Hold renewed them."),
		failures:  counter("redlatch.node.failures", "{failure}", "How often a node has begun to fail."),
		conflicts: counter("redlatch.configuration.conflicts", "{configuration}", "Configurations found that do not exclude this one."),
	}
	if err := errors.Join(errs...); err != nil {
		otel.Handle(err)
	}
	return m
}
