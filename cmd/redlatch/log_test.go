//go:build unix

package main

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
)

func TestVerboseLeavesOutMostRenewals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		var logged []time.Duration
		hook := withFewerRenewals(func(context.Context, redlatch.Event) { logged = append(logged, time.Since(start)) }, 8*time.Second)
		play := func(kind redlatch.EventKind, times int) {
			for range times {
				hook(t.Context(), redlatch.Event{Kind: kind})
				time.Sleep(250 * time.Millisecond)
			}
		}
		play(redlatch.Acquired, 1)
		play(redlatch.Extended, 19)
		play(redlatch.ExtendFailed, 1)
		play(redlatch.Extended, 3)
		play(redlatch.Released, 1)
		const s = time.Second
		if want := []time.Duration{0, 2 * s, 4 * s, 5 * s, 5*s + s/4, 6 * s}; !slices.Equal(logged, want) {
			t.Errorf("got lines at %v, want %v", logged, want)
		}
	})
}
