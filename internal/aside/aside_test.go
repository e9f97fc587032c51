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
	got, err := Run(context.Background(), &Group{}, nil, func() (int, error) { return 7, want }, late)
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
		got, err := Run(ctx, &Group{}, nil, func() (int, error) {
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

func TestOverdueCallsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		var g Group
		run := func(ctx context.Context) error {
			_, err := Run(ctx, &g, nil, func() (int, error) {
				time.Sleep(time.Minute)
				return 0, nil
			}, func(int) {})
			return err
		}
		for range Max {
			if err := run(ctx); !errors.Is(err, context.Canceled) {
				t.Fatalf("got %v, want context.Canceled", err)
			}
		}
		if err := run(ctx); err == ErrFull {
			t.Error("got ErrFull right after the calls were cancelled")
		}
		time.Sleep(grace)
		synctest.Wait()
		short, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := run(short); err != ErrFull {
			t.Errorf("got %v, want ErrFull", err)
		}
		if err := run(t.Context()); err != nil {
			t.Errorf("a call that can wait for the overdue calls: got %v", err)
		}
	})
}

// Calls that hang on dead connections do not hold up new calls once another connection has worked.
func TestOvertakenCallsAreNotOverdue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var g Group
		run := func(takes time.Duration) error {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			_, err := Run(ctx, &g, nil, func() (int, error) {
				time.Sleep(takes)
				return 0, nil
			}, func(int) {})
			return err
		}
		for range 2 * Max {
			go run(time.Hour)
		}
		for range 4 {
			if err := run(time.Second / 3); err != nil {
				t.Error(err)
			}
			time.Sleep(time.Second)
		}
		time.Sleep(time.Hour)
	})
}

// If extraWait is set and the call finishes shortly after the deadline, Run still returns the call's result. If the
// context is cancelled before the deadline, Run returns immediately.
func TestExtraWait(t *testing.T) {
	for _, test := range []struct {
		late   time.Duration
		cancel bool
		want   string
		took   time.Duration
	}{
		{time.Millisecond, false, "the reason", time.Second + time.Millisecond},
		{3 * time.Millisecond, false, "context deadline exceeded", time.Second + 2*time.Millisecond},
		{time.Millisecond, true, "context canceled", time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			if test.cancel {
				ctx, cancel = context.WithCancel(t.Context())
				time.AfterFunc(time.Second, cancel)
			}
			defer cancel()
			start := time.Now()
			_, err := Run(ctx, &Group{}, func() time.Duration { return 2 * time.Millisecond }, func() (int, error) {
				<-ctx.Done()
				time.Sleep(test.late)
				return 0, errors.New("the reason")
			}, func(int) {})
			if took := time.Since(start); err.Error() != test.want || took != test.took {
				t.Errorf("%+v: got %v after %v", test, err, took)
			}
			time.Sleep(time.Second)
		})
	}
}
