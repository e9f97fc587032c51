package sim

import (
	"testing"
	"time"
)

func TestClock(t *testing.T) {
	c := newClock(1.5)
	c.suspend(10*time.Second, 4*time.Second)
	back := newClock(1)
	back.step(10*time.Second, -time.Minute)
	for _, x := range []struct {
		name       string
		clock      clock
		at         time.Duration
		mono, wall time.Duration
	}{
		{"before", c, 2 * time.Second, 3 * time.Second, 3 * time.Second},
		{"suspended", c, 12 * time.Second, 15 * time.Second, 18 * time.Second},
		{"after", c, 16 * time.Second, 18 * time.Second, 24 * time.Second},
		{"before it is set back", back, 9 * time.Second, 9 * time.Second, 9 * time.Second},
		{"set back", back, 11 * time.Second, 11 * time.Second, -49 * time.Second},
	} {
		got := x.clock.read(x.at)
		if d := got.Sub(origin); d != x.mono {
			t.Errorf("%s: the monotonic clock shows %v, want %v", x.name, d, x.mono)
		}
		if d := got.Round(0).Sub(origin.Round(0)); d != x.wall {
			t.Errorf("%s: the wall clock shows %v, want %v", x.name, d, x.wall)
		}
	}
}

func TestTimeOf(t *testing.T) {
	suspended, back, forward := newClock(1), newClock(1), newClock(2)
	suspended.suspend(2*time.Second, 4*time.Second)
	back.step(2*time.Second, -time.Minute)
	forward.step(2*time.Second, time.Minute)
	for _, x := range []struct {
		name  string
		clock clock
		now   time.Duration // when the test sets a deadline 3 s ahead
		want  time.Duration
	}{
		{"before the machine is suspended", suspended, time.Second, 4 * time.Second},
		{"after the suspension", suspended, 7 * time.Second, 10 * time.Second},
		{"before the clock is set back", back, time.Second, 4 * time.Second},
		{"after the clock is set back", back, 3 * time.Second, 6 * time.Second},
		{"before the clock is set forward", forward, time.Second, 2 * time.Second},
		{"after the clock is set forward", forward, 4 * time.Second, 5500 * time.Millisecond},
	} {
		until := x.clock.read(x.now).Add(3 * time.Second)
		if got := x.clock.timeOf(x.now, until); got != x.want {
			t.Errorf("%s: got %v, want %v", x.name, got, x.want)
		}
	}
}
