package main

import (
	"context"
	"encoding/json"
	"errors"
	"net/http/httptest"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metricsql"
	"github.com/alicebob/miniredis/v2"
	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	"go.yaml.in/yaml/v4"

	"github.com/redlatch/redlatch"
)

// The service exports all metrics and labels that the dashboard and the alerts use.
func TestQueriesMatchMetrics(t *testing.T) {
	measured := slices.Concat(measure(t, 1), measure(t, 2), measure(t, 3))
	measured = append(measured, map[string]string{"__name__": "up"}) // Prometheus adds this series
	queries := dashboard(t)
	for _, rule := range alerts(t) {
		queries = append(queries, rule.Expr)
	}
	if len(queries) < 20 {
		t.Errorf("got %d queries, want at least 20", len(queries))
	}
	for _, query := range queries {
		expr, err := metricsql.Parse(query)
		if err != nil {
			t.Errorf("%s: %v", query, err)
			continue
		}
		metricsql.VisitAll(expr, func(e metricsql.Expr) {
			switch e := e.(type) {
			case *metricsql.MetricExpr:
				for _, filters := range e.LabelFilterss {
					if !measured.any(filters) {
						t.Errorf("%s: no exported metric matches %s", query, e.AppendString(nil))
					}
				}
			case *metricsql.AggrFuncExpr:
				for _, label := range e.Modifier.Args {
					if label != "le" && !measured.any([]metricsql.LabelFilter{{Label: label, Value: ".+", IsRegexp: true}}) {
						t.Errorf("%s: no exported metric has the label %s", query, label)
					}
				}
			}
		})
	}
}

// Every alert must be explained in docs/troubleshooting.md.
func TestAlertsAreExplained(t *testing.T) {
	guide, err := os.ReadFile("../../docs/troubleshooting.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, rule := range alerts(t) {
		if !strings.Contains(string(guide), "| `"+rule.Alert+"` |") {
			t.Errorf("docs/troubleshooting.md does not explain %s", rule.Alert)
		}
	}
}

// series contains the labels of each time series, including __name__.
type series []map[string]string

// any reports whether at least one time series matches all filters.
func (s series) any(filters []metricsql.LabelFilter) bool {
	for _, labels := range s {
		all := true
		for _, f := range filters {
			pattern := f.Value
			if !f.IsRegexp {
				pattern = regexp.QuoteMeta(f.Value)
			}
			all = all && regexp.MustCompile("^(?:"+pattern+")$").MatchString(labels[f.Label]) != f.IsNegative
		}
		if all {
			return true
		}
	}
	return false
}

// measure uses locks on n servers so that every kind of event occurs. It returns the time series that Prometheus would
// scrape.
func measure(t *testing.T, n int) series {
	var servers []*miniredis.Miniredis
	var addresses []string
	for range n {
		server := miniredis.RunT(t)
		servers = append(servers, server)
		addresses = append(addresses, server.Addr())
	}
	s, err := newService(addresses...)
	if err != nil {
		t.Fatal(err)
	}
	extend := func(ctx context.Context) error { return redlatch.FromContext(ctx).Extend(ctx) }
	do := func(want error, fn func(context.Context) error) {
		t.Helper()
		err := s.locker.Do(t.Context(), "report", fn, s.hooks, redlatch.WithNoWait())
		if !errors.Is(err, want) {
			t.Errorf("got %v, want %v", err, want)
		}
	}
	do(nil, extend)
	do(redlatch.ErrLost, func(ctx context.Context) error {
		for _, server := range servers {
			server.FlushAll()
		}
		return extend(ctx)
	})
	for i, server := range servers {
		server.Close()
		if left := n - i - 1; left > n/2 {
			do(nil, extend)
		} else {
			do(redlatch.ErrNoQuorum, extend)
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Millisecond) // stopped servers confirm no releases
	defer cancel()
	s.locker.Close(ctx)

	answer := httptest.NewRecorder()
	s.metrics.ServeHTTP(answer, httptest.NewRequest("GET", "/metrics", nil))
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(answer.Body)
	if err != nil {
		t.Fatal(err)
	}
	var all series
	for name, family := range families {
		suffixes := []string{""}
		if family.GetType() == dto.MetricType_HISTOGRAM {
			suffixes = []string{"_bucket", "_sum", "_count"}
		}
		for _, m := range family.Metric {
			for _, suffix := range suffixes {
				labels := map[string]string{"__name__": name + suffix}
				for _, label := range m.Label {
					labels[label.GetName()] = label.GetValue()
				}
				all = append(all, labels)
			}
		}
	}
	return all
}

// dashboard returns the queries in dashboard.json. It replaces each dashboard variable with a wildcard or a fixed
// duration.
func dashboard(t *testing.T) []string {
	var d struct {
		Panels []struct {
			Targets []struct{ Expr string }
		}
		Templating struct {
			List []struct{ Name, Type string }
		}
	}
	text, err := os.ReadFile("dashboard.json")
	if err == nil {
		err = json.Unmarshal(text, &d)
	}
	if err != nil {
		t.Fatal(err)
	}
	values := []string{"$__rate_interval", "5m", "$__range", "1h"}
	for _, v := range d.Templating.List {
		values = append(values, "$"+v.Name, ".*")
	}
	var all []string
	for _, panel := range d.Panels {
		for _, target := range panel.Targets {
			all = append(all, strings.NewReplacer(values...).Replace(target.Expr))
		}
	}
	return all
}

// A rule is an alert in alerts.yml.
type rule struct{ Alert, Expr string }

func alerts(t *testing.T) []rule {
	var a struct {
		Groups []struct{ Rules []rule }
	}
	text, err := os.ReadFile("alerts.yml")
	if err == nil {
		err = yaml.Unmarshal(text, &a)
	}
	if err != nil {
		t.Fatal(err)
	}
	return a.Groups[0].Rules
}
