package aside

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestRunReturnsTheResult(t *testing.T) {
	want := errors.New("the call's error")
	late := func(int) { t.Error("late was called") }
	got, err := Run(context.Background(), func() (int, error) { return 7, want }, late)
	if got != 7 || err != want {
		t.Errorf("got %d, %v, want 7, %v", got, err, want)
	}
}

func TestRunReturnsWithTheContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		start := time.Now()
		lately := make(chan int, 1)
		got, err := Run(ctx, func() (int, error) {
			time.Sleep(time.Minute)
			return 7, nil
		}, func(n int) { lately <- n })
		if got != 0 || !errors.Is(err, context.DeadlineExceeded) || time.Since(start) != time.Second {
			t.Errorf("got %d, %v after %v, want 0, context.DeadlineExceeded after 1s", got, err, time.Since(start))
		}
		if n := <-lately; n != 7 || time.Since(start) != time.Minute {
			t.Errorf("late received %d after %v, want 7 after 1m", n, time.Since(start))
		}
	})
}
