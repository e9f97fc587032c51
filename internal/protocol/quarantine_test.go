package protocol_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

func TestQuarantineLeft(t *testing.T) {
	for _, test := range []struct {
		err  error
		want time.Duration
	}{
		{protocol.Quarantined(time.Hour), time.Hour},
		{fmt.Errorf("wrapped: %w", protocol.Quarantined(5*time.Millisecond)), 5 * time.Millisecond},
		{pool.ErrQuarantined, 0},
		{nil, 0},
	} {
		if got := protocol.QuarantineLeft(test.err); got != test.want {
			t.Errorf("%v: got %v, want %v", test.err, got, test.want)
		}
	}
}
