package otel_test

import (
	"context"
	"fmt"

	"go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"

	"github.com/redlatch/redlatch"
	redlatchotel "github.com/redlatch/redlatch/otel"
	"github.com/redlatch/redlatch/pool/memory"
)

// A real program uses an exporter instead of this reader. The directory integration/metrics contains an example for
// Prometheus, with a dashboard and alerts.
func ExampleNewHook() {
	reader := metric.NewManualReader()
	meters := metric.NewMeterProvider(metric.WithReader(reader))
	hooks := redlatch.WithHooks(redlatchotel.NewHook(redlatchotel.WithMeterProvider(meters)))

	mutex := redlatch.New(memory.New()).NewMutex("nightly-report", hooks)
	mutex.Lock(context.Background())

	var measured metricdata.ResourceMetrics
	reader.Collect(context.Background(), &measured)
	for _, m := range measured.ScopeMetrics[0].Metrics {
		if sum, ok := m.Data.(metricdata.Sum[int64]); ok {
			fmt.Println(m.Name, sum.DataPoints[0].Value)
		}
	}
	// Unordered output:
	// redlatch.held 1
	// redlatch.waiting 0
	// redlatch.lost 0
	// redlatch.configuration.conflicts 0
}
