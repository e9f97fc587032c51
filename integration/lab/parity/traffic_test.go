package main

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch/integration/lab/internal/rig/peer"
)

// The server stalls from the start of the traffic, and the client ignores deadlines. Each command that was due during the
// stall shows the stall, although only getSenders commands were in progress.
func TestTrafficInAStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		resumes := start.Add(2550 * time.Millisecond)
		var sent atomic.Int32
		tr := &traffic{get: func(context.Context, string) error {
			sent.Add(1)
			time.Sleep(time.Until(resumes))
			return nil
		}}
		go tr.run(t.Context(), start, start.Add(3*time.Second))

		time.Sleep(time.Second)
		if got := sent.Load(); got != getSenders {
			t.Errorf("got %d commands in progress, want %d", got, getSenders)
		}
		want := slices.Repeat([]Get{unanswered}, 30)
		if got := tr.records(); !slices.Equal(got, want) {
			t.Errorf("during the stall: got %v, want %v", got, want)
		}

		time.Sleep(3 * time.Second)
		const late = 6 // due more than getTimeout before the server resumes
		for i := late; i < len(want); i++ {
			due := start.Add(time.Duration(i) * getInterval)
			want[i] = Get{Latency: max(0, resumes.Sub(due))}
		}
		if got := tr.records(); !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
		if got, want := int(sent.Load()), len(want)-late+getSenders; got != want {
			t.Errorf("got %d sent commands, want %d", got, want)
		}
	})
}

func TestTrafficRecordsFailures(t *testing.T) {
	for name, c := range map[string]struct {
		get  peer.Getter
		want Get
	}{
		"error": {func(context.Context, string) error { return errors.New("EOF") }, Get{Error: "EOF"}},
		"deadline": {func(ctx context.Context, _ string) error {
			<-ctx.Done()
			return ctx.Err()
		}, unanswered},
	} {
		synctest.Test(t, func(t *testing.T) {
			tr := &traffic{get: c.get}
			if got := tr.send(t.Context(), time.Now()); got != c.want {
				t.Errorf("%s: got %v, want %v", name, got, c.want)
			}
		})
	}
}
