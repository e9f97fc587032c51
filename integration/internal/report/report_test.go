package report

import (
	"strings"
	"testing"
	"time"
)

func TestQuantile(t *testing.T) {
	for _, test := range []struct {
		values  []float64
		q, want float64
	}{
		{nil, 0.5, 0},
		{[]float64{3, 1, 2}, 0.5, 2},
		{[]float64{4, 1, 2, 3}, 0.5, 2.5},
		{[]float64{4, 1, 2, 3}, 0.99, 4},
		{[]float64{4, 1, 2, 3}, 0.75, 3},
		{[]float64{4, 1, 2, 3}, 0, 1},
	} {
		if got := Quantile(test.values, test.q); got != test.want {
			t.Errorf("%v of %v: got %v, want %v", test.q, test.values, got, test.want)
		}
	}
}

func TestTargets(t *testing.T) {
	r := Results{"one": {1, 3, 2}, "other": {5}, "rate": {0.5}}
	got := Targets([]Target{
		{What: "low", Figure: "one", Goal: 2, Unit: " ms"},
		{What: "low", Figure: "one", Goal: 2},
		{What: "high", Figure: "rate", Goal: 1, AtLeast: true},
		{What: "not measured", Figure: "none"},
	}, r)
	for _, want := range []string{
		"2 of 3 goals are met.",
		"| low  | ≤ 2 ms | 2 ms   | 1 to 3            | yes |",
		"| high | ≥ 1    | 0.500  | 0.500 to 0.500    | NO  |",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("the table lacks %q:\n%s", want, got)
		}
	}
	if strings.Contains(got, "not measured") {
		t.Errorf("the table has a figure that was not measured:\n%s", got)
	}
}

func TestNumbers(t *testing.T) {
	for v, want := range map[float64]string{0: "0", 0.9541: "0.954", 12: "12", 12.34: "12.3", 12345.6: "12,346", 0.0123: "0.012"} {
		if got := Number(v); got != want {
			t.Errorf("%v: got %q, want %q", v, got, want)
		}
	}
	for d, want := range map[time.Duration]string{0: "0 s", 577123: "577 µs", 128712345: "129 ms", 1234567890: "1.23 s"} {
		if got := Duration(d); got != want {
			t.Errorf("%d: got %q, want %q", d, got, want)
		}
	}
}

func TestSpread(t *testing.T) {
	for want, ratios := range map[string][]float64{"0.95": {0.951}, "2.00 (1.00 to 3.50)": {3.5, 1, 2}} {
		if got := Spread(ratios); got != want {
			t.Errorf("%v: got %q, want %q", ratios, got, want)
		}
	}
}

func TestBars(t *testing.T) {
	got := Bars{Title: "a < b", Groups: []Group{{"group", []Bar{{Name: "one", Value: 2, Text: "2 s"}, {Name: "none"}}}}}.SVG()
	for _, want := range []string{"a &lt; b", "group", "one", "2 s", "none", "</svg>"} {
		if !strings.Contains(got, want) {
			t.Errorf("the picture lacks %q:\n%s", want, got)
		}
	}
}
