package pool_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/redlatch/redlatch/pool"
)

func TestQuarantineLeft(t *testing.T) {
	for _, test := range []struct {
		err  error
		want time.Duration
	}{
		{pool.Quarantined(time.Hour), time.Hour},
		{fmt.Errorf("wrapped: %w", pool.Quarantined(5*time.Millisecond)), 5 * time.Millisecond},
		{pool.ErrQuarantined, 0},
		{nil, 0},
	} {
		if got := pool.QuarantineLeft(test.err); got != test.want {
			t.Errorf("%v: got %v, want %v", test.err, got, test.want)
		}
	}
}
