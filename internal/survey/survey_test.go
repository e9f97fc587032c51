package survey

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch/internal/lock/tasks"
	"github.com/redlatch/redlatch/quorum"
)

func TestEachEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		delays := []time.Duration{2 * time.Second, time.Hour, time.Second, 0}
		request := func(_ context.Context, i int) (time.Duration, error) {
			time.Sleep(delays[i])
			return delays[i], nil
		}
		var running tasks.Group
		defer running.Wait(t.Context())
		var order []int
		start := time.Now()
		for i, r := range Each(ctx, quorum.First(3), running.Go, request) {
			order = append(order, i)
			if took := time.Since(start); r.Value != delays[i] || took != delays[i] {
				t.Errorf("node %d: got %v after %v, want %v for both", i, r.Value, took, delays[i])
			}
		}
		if took := time.Since(start); !slices.Equal(order, []int{2, 0}) || took != time.Minute {
			t.Errorf("got the nodes %v after %v, want [2 0] after a minute", order, took)
		}
	})
}
