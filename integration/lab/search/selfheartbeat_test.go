package search

import (
	"testing"
	"time"
)

// This file tests that the price of the heartbeat hides no other command.

func TestPriceCoversFourHeartbeatsASecondForEachProcess(t *testing.T) {
	start := time.Now()
	of := func(begin, end time.Duration) tenure {
		return tenure{start.Add(begin * time.Millisecond), start.Add(end * time.Millisecond)}
	}
	for name, test := range map[string]struct {
		tenures []tenure
		want    int
	}{
		"short locks":         {[]tenure{of(0, 240), of(100, 340), of(300, 540)}, 0},
		"a long lock":         {[]tenure{of(0, 2100)}, 8},
		"simultaneous locks":  {[]tenure{of(0, 2100), of(10, 2110), of(20, 1000)}, 8},
		"one after the other": {[]tenure{of(0, 1100), of(5000, 6100)}, 8},
	} {
		if got := beatsDuring(test.tenures); got != test.want {
			t.Errorf("%s: got %d heartbeats, want %d", name, got, test.want)
		}
	}
}

func TestCommandsIncludeTheExtensionsOfALongLock(t *testing.T) {
	c := playerWith(t, withRedlatch)(order{Scenario: mustParse(t, "keepalive=inline hold=1h"), Seed: 1})
	const setUp = 8 // the handshake, and loading the scripts
	if calls := c.allCalls(); c.Commands < calls || c.Commands > calls+setUp {
		t.Errorf("got %d commands for %d calls, want one for each, and up to %d more", c.Commands, calls, setUp)
	}
}
