package goredis

import (
	"testing"

	"github.com/redlatch/redlatch/internal/driver"
)

func TestIdleDoesNotAskAClusterClientWithoutSlots(t *testing.T) {
	c := attempts("OK", false, nil)
	c.client.Idle = func() int { return 1 }
	if got := c.Idle(); got != driver.AssumedIdle {
		t.Errorf("before the first reply: got %d, want %d", got, driver.AssumedIdle)
	}
	c.Do(t.Context(), 0, set...)
	if got := c.Idle(); got != 1 {
		t.Errorf("after the first reply: got %d, want 1", got)
	}
}
