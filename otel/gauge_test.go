package otel_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/memory"
)

// onOneAndThree runs f in a world with one node, and in a world with three. All locks of the Locker have the hook.
func onOneAndThree(t *testing.T, f func(w *world, l *redlatch.Locker)) {
	for _, pools := range [][]pool.Pool{{memory.New()}, {memory.New(), memory.New(), memory.New()}} {
		inWorld(t, pools, nil, func(w *world) { f(w, w.locker.With(w.hooks)) })
	}
}

func (w *world) wantGauges(held, waiting string) {
	w.Helper()
	if got := w.series(); got["held{}"] != held || got["waiting{}"] != waiting {
		w.Errorf("got %v, want %s held locks and %s waiting calls", got, held, waiting)
	}
}

// wantIdle checks that the gauges are at zero, that all spans have ended, and how the holds have ended.
func (w *world) wantIdle(outcomes ...string) {
	w.Helper()
	w.wantGauges("0", "0")
	if started, ended := len(w.spans.Started()), len(w.spans.Ended()); started != ended {
		w.Errorf("%d of %d spans have ended", ended, started)
	}
	var got []string
	for _, span := range w.spans.Ended() {
		for _, a := range span.Attributes() {
			if strings.HasSuffix(span.Name(), "hold") && a.Key == "redlatch.outcome" {
				got = append(got, a.Value.AsString())
			}
		}
	}
	if got = slices.Compact(slices.Sorted(slices.Values(got))); !slices.Equal(got, outcomes) {
		w.Errorf("got holds with the outcomes %q, want %q", got, outcomes)
	}
}

// longWork lasts for several renewals.
func longWork(context.Context) error {
	time.Sleep(20 * time.Second)
	return nil
}

func TestGaugesOfPermits(t *testing.T) {
	onOneAndThree(t, func(w *world, l *redlatch.Locker) {
		l = l.With(redlatch.WithPermits(3))
		var calls sync.WaitGroup
		for range 5 {
			calls.Go(func() {
				if err := l.Do(w.Context(), "a", longWork); err != nil {
					w.Error(err)
				}
			})
		}
		time.Sleep(15 * time.Second)
		for _, limit := range []redlatch.Option{redlatch.WithNoWait(), redlatch.WithMaxWait(time.Second)} {
			if err := l.Do(w.Context(), "a", longWork, limit); !errors.Is(err, redlatch.ErrTaken) {
				w.Errorf("got %v, want ErrTaken", err)
			}
		}
		w.wantGauges("3", "2")
		calls.Wait()
		w.wantIdle("released")
	})
}

func TestGaugesOfDoAll(t *testing.T) {
	onOneAndThree(t, func(w *world, l *redlatch.Locker) {
		names := []string{"a", "b", "c"}
		other, err := l.Hold(w.Context(), "b")
		w.must(err)
		if err := l.DoAll(w.Context(), names, longWork, redlatch.WithMaxWait(time.Second)); !errors.Is(err, redlatch.ErrTaken) {
			w.Errorf("got %v, want ErrTaken", err)
		}
		w.wantGauges("1", "0")
		done := make(chan error)
		go func() { done <- l.DoAll(w.Context(), names, longWork) }()
		time.Sleep(15 * time.Second)
		w.wantGauges("2", "1") // the call keeps the first name while it waits for the second
		w.must(other.Release())
		time.Sleep(15 * time.Second)
		w.wantGauges("3", "0")
		w.must(<-done)
		w.wantIdle("released")
	})
}

func TestGaugesOfALostHoldAll(t *testing.T) {
	node := memory.New()
	inWorld(t, []pool.Pool{node}, nil, func(w *world) {
		held, err := w.locker.HoldAll(w.Context(), []string{"a", "b"}, w.hooks)
		w.must(err)
		node.Clear()
		<-held.Context().Done()
		w.wantGauges("0", "0")
		if err := held.Release(); !errors.Is(err, redlatch.ErrLost) {
			w.Errorf("got %v, want ErrLost", err)
		}
		w.wantIdle("lost")
	})
}

func TestGaugesOfADetachedLock(t *testing.T) {
	onOneAndThree(t, func(w *world, l *redlatch.Locker) {
		held, err := l.Hold(w.Context(), "a")
		w.must(err)
		time.Sleep(time.Second)
		value, err := held.Detach()
		w.must(err)
		w.wantIdle("retained")
		w.must(l.Do(w.Context(), "a", func(ctx context.Context) error {
			defer w.wantGauges("1", "0")
			return longWork(ctx)
		}, redlatch.WithValue(value), redlatch.WithOwner("another process")))
		if err := l.Do(w.Context(), "a", longWork, redlatch.WithValue(value)); !errors.Is(err, redlatch.ErrLost) {
			w.Errorf("with an outdated value: got %v, want ErrLost", err)
		}
		w.wantIdle("released", "retained")
	})
}
