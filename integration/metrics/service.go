package main

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"strings"
	"time"

	"github.com/gomodule/redigo/redis"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	otelprometheus "go.opentelemetry.io/otel/exporters/prometheus"
	"go.opentelemetry.io/otel/sdk/metric"

	"github.com/redlatch/redlatch"
	redlatchotel "github.com/redlatch/redlatch/otel"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/redigo"
)

// A service is one replica of the example service. Only one replica may do the work at a time.
type service struct {
	locker  *redlatch.Locker
	hooks   redlatch.Option
	metrics http.Handler // exports metrics of the locks to Prometheus
}

// newService returns a replica that uses the given servers for its locks. The address of a server has the form
// host:port.
func newService(servers ...string) (*service, error) {
	var pools []pool.Pool
	for _, server := range servers {
		pools = append(pools, redigo.NewPool(&redis.Pool{
			MaxIdle: 4,
			DialContext: func(ctx context.Context) (redis.Conn, error) {
				return redis.DialContext(ctx, "tcp", server)
			},
		}))
	}
	registry := prometheus.NewRegistry()
	exporter, err := otelprometheus.New(otelprometheus.WithRegisterer(registry), otelprometheus.WithoutScopeInfo())
	if err != nil {
		return nil, err
	}
	measured := redlatchotel.NewHook(
		redlatchotel.WithMeterProvider(metric.NewMeterProvider(metric.WithReader(exporter))),
		redlatchotel.WithLockName(kind),
	)
	return &service{
		locker:  redlatch.New(pools...),
		hooks:   redlatch.WithHooks(measured, redlatch.LogTo(slog.Default())),
		metrics: promhttp.HandlerFor(registry, promhttp.HandlerOpts{}),
	}, nil
}

// kind returns the category of a lock name, such as "order" for "order:4711". The metrics are labelled by category,
// because labelling them by name would create too many time series.
func kind(name string) string {
	kind, _, _ := strings.Cut(name, ":")
	return kind
}

// work repeatedly acquires a lock and does the replica's work, until ctx is done.
func (s *service) work(ctx context.Context) {
	for ctx.Err() == nil {
		name := "report"
		if rand.N(2) == 0 {
			name = fmt.Sprintf("order:%d", rand.N(3))
		}
		// The error can be ignored, because the hooks log it and count it in the metrics.
		_ = s.locker.Do(ctx, name, func(ctx context.Context) error {
			return sleep(ctx, rand.N(600*time.Millisecond))
		}, s.hooks, redlatch.WithExpiry(1500*time.Millisecond))
	}
}

// sleep simulates work that takes the duration d. It stops when ctx is done.
func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
