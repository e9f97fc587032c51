package goredis

import (
	"context"
	"testing"

	"github.com/redlatch/redlatch/internal/driver"
)

// No cancellation reaches a pipeline. After its caller has given up, an acquire must still not be written twice.
func TestAbandonedAcquireIsNotRepeated(t *testing.T) {
	for _, givesUp := range []bool{false, true} {
		command := &driver.Outgoing{Args: []any{"SET", "lock", "value", "NX", "PX", int64(1000)}}
		args, index := carrier(conventional(command.Args))
		m := newMark(command, args, index)
		if givesUp {
			command.GiveUp(context.Canceled)
		}
		if _, err := m.MarshalBinary(); err != nil {
			t.Errorf("the first write has failed, and with it the pipeline: %v", err)
		}
		if _, err := m.MarshalBinary(); (err != nil) != givesUp {
			t.Errorf("the second write: got %v, want an error: %v", err, givesUp)
		}
	}
}
