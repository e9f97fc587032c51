package chans

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestClosed(t *testing.T) {
	c := make(chan struct{})
	if Closed(nil) || Closed(c) {
		t.Errorf("got %v for a nil channel and %v for an open one, want false", Closed(nil), Closed(c))
	}
	close(c)
	if !Closed(c) {
		t.Error("got false for a closed channel, want true")
	}
}

// closedAfter returns a channel that is closed after the duration d.
func closedAfter(d time.Duration) <-chan struct{} {
	c := make(chan struct{})
	time.AfterFunc(d, func() { close(c) })
	return c
}

func TestSleep(t *testing.T) {
	const early, whole, late = time.Second, time.Minute, time.Hour
	tests := map[string]struct {
		sleep func() bool
		want  time.Duration
	}{
		"nil channel":    {func() bool { return Sleep(whole, nil) }, whole},
		"late stop":      {func() bool { return Sleep(whole, closedAfter(late)) }, whole},
		"early stop":     {func() bool { return Sleep(whole, closedAfter(early)) }, early},
		"neither of two": {func() bool { return SleepEither(whole, closedAfter(late), closedAfter(late)) }, whole},
		"first of two":   {func() bool { return SleepEither(whole, closedAfter(early), closedAfter(late)) }, early},
		"second of two":  {func() bool { return SleepEither(whole, closedAfter(late), closedAfter(early)) }, early},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				start := time.Now()
				slept := test.sleep()
				wantSlept := test.want == whole
				if took := time.Since(start); took != test.want || slept != wantSlept {
					t.Errorf("got %v after %v, want %v after %v", slept, took, wantSlept, test.want)
				}
			})
		})
	}
}
