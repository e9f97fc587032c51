package report

import (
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

func TestNumbers(t *testing.T) {
	for v, want := range map[float64]string{0: "0", 0.9541: "0.954", 12: "12", 12.34: "12.3", 12345.6: "12,346", 1e6: "1,000,000", 0.0123: "0.012"} {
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
