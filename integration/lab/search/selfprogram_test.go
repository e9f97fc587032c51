package search

import (
	"context"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
)

// This file tests that the programs and the servers of the search show what they are meant to show.

// occupying returns a library that occupies n connections of each process for 20 s, beginning with the burst.
func occupying(n int) library {
	return func(s *setup, clients []client) process {
		for range n {
			time.AfterFunc(burstStart, func() {
				conn := clients[0].(*redis.Client).Conn()
				defer conn.Close()
				conn.Ping(context.Background())
				time.Sleep(20 * time.Second) // in virtual time
			})
		}
		return withRedlatch(s, clients)
	}
}

func closingSlowly(s *setup, clients []client) process {
	p := withRedlatch(s, clients)
	p.close = func(ctx context.Context) error {
		<-ctx.Done()
		return ctx.Err()
	}
	return p
}

func neverClosing(s *setup, clients []client) process {
	p := withRedlatch(s, clients)
	p.close = nil
	return p
}

func TestMeasuresSeeFaults(t *testing.T) {
	for _, test := range []struct {
		measure  *measure
		faulty   library
		scenario string
	}{
		{lostLocks, occupying(4), "pool=4 holders=10 requests=10"},
		{lostLocks, occupying(4), "api=Do pool=4 holders=10 requests=10"},
		{failedGets, occupying(4), "pool=4 gets=yes requests=10"},
		{connections, occupying(4), "requests=10"},
		{closeTime, closingSlowly, "close=yes requests=10"},
		{failedCloses, closingSlowly, "close=yes requests=10"},
		{locksLeft, neverClosing, "api=Do close=yes busy=400ms ctx=deadline patience=100ms processes=4 requests=30"},
		{longestWait, withRedsync, "cancels=1 pause=5ms hold=50ms names=one workers=8"},
	} {
		j := newJudge(t, 1, newStandard("redsync"))
		j.theirs = playerWith(t, withRedlatch)
		j.ours = playerWith(t, test.faulty)
		s := mustParse(t, test.scenario)
		if sum := j.sum(s, 0, 10); !test.measure.worse(s, sum) {
			t.Errorf("the fault goes unnoticed: %v", j.finding(s, test.measure, sum))
		}
	}
}

// Do and the keep-alive loop must both have these outcomes, with each client library.
func TestKeepers(t *testing.T) {
	for text, holds := range map[string]func(c counts) bool{
		"holders=10 restart=with-data":  func(c counts) bool { return c.Kept == 10 && c.Dials > c.Connections },
		"holders=10 restart=empty":      func(c counts) bool { return c.Lost == 10 },
		"holders=10 stall=12s":          func(c counts) bool { return c.Lost == 10 },
		"drop=connections":              func(c counts) bool { return c.timeOfCalls() > 300*time.Millisecond },
		"restart=failover outage=100ms": func(c counts) bool { return c.timeOfCalls() > 300*time.Millisecond },
		"burst=120 gets=yes":            func(c counts) bool { return c.Finished > 120 && c.Calls[getCall].Succeeded.N == getCount },

		"ctx=deadline patience=100ms hold=300ms":           func(c counts) bool { return c.Finished == 0 },
		"ctx=deadline patience=100ms hold=300ms cancels=1": func(c counts) bool { return c.Finished > 0 },

		"hold=1h names=one workers=2 requests=60": func(c counts) bool {
			waited := c.Calls[lockCall].Failed.Took.Round(time.Second)
			return waited == 30*time.Second && c.SecondHolders == 0
		},
	} {
		for _, client := range []string{"go-redis", "go-redis-8", "redigo", "rueidis"} {
			s := mustParse(t, "api=Do requests=10 client="+client+" "+text)
			p := newJudge(t, 1, newStandard("redsync")).pair(s, 0)
			if !holds(p.theirs) || !holds(p.ours) {
				t.Errorf("%v: got %+v", s, p)
			}
		}
	}
}

// Rueidis repeats a read without an end, and waits under a mutex in Close.
func TestRunsWithRueidisEnd(t *testing.T) {
	for _, text := range []string{
		"valid=yes down=dies servers=3 requests=10",
		"expiry=2s tries=1 rtt=80ms servers=3 warm=8 close=yes valid=yes hold=1h names=four processes=4 drop=connections",
	} {
		sum := newJudge(t, 203054891867, newStandard("redsync")).sum(mustParse(t, "client=rueidis "+text), 0, 8)
		if sum.theirs.Calls[lockCall].Succeeded.N == 0 || sum.ours.Calls[lockCall].Succeeded.N == 0 {
			t.Errorf("%s: got %+v", text, sum)
		}
	}
}

func TestFloodMeetsAllLocks(t *testing.T) {
	s := mustParse(t, "api=Do rtt=80ms pool=2 flood=20 holders=30 requests=1 lasts=1ms")
	acquired := 0 // under the mutex of the observer
	counting := func(s *setup, clients []client) process {
		p := withRedsync(s, clients)
		p.keep = func(ctx context.Context, q *request, work, lose func()) error {
			return keepInLoop(ctx, q, func() {
				if time.Since(q.start)+s.expiry/3 < s.floodStart() {
					q.count(func(*counts) { acquired++ })
				}
				work()
			}, lose)
		}
		return p
	}
	playerWith(t, counting)(order{Scenario: s, Seed: 1})
	if acquired != 30 {
		t.Errorf("redsync renews %d locks before the flood, want 30", acquired)
	}
}

// A leader that is cut off works until its Extend returns, and the other process takes over at the expiry.
func TestTwoLeadersAreTimed(t *testing.T) {
	for text, overlaps := range map[string]bool{"v9/cut/Extend6s/leader": true, "v9/cut/Do/leader": false, "v9/dead/Do/leader": false} {
		c := playerWith(t, withRedsync)(order{Scenario: scenarioOf(text), Seed: 1})
		if got := twoLeaders.of(&c); (got > 1) != overlaps || leaderless.of(&c) > c.Length.Seconds()/2 {
			t.Errorf("%s: got %.1f s with two leaders, and %.1f s with none", text, got, leaderless.of(&c))
		}
	}
}

func TestOnlyACutEndsALeader(t *testing.T) {
	for name, want := range map[string]int{"v9/cut/Do/leader": 1, "v9/dead/Do/leader": 0} {
		if c := playerWith(t, withRedlatch)(order{Scenario: scenarioOf(name), Seed: 1}); c.Lost != want {
			t.Errorf("%s: got %d lost locks, want %d", name, c.Lost, want)
		}
	}
}

func (c *counts) timeOfCalls() (sum time.Duration) {
	for _, calls := range c.Calls {
		sum += calls.Succeeded.Took + calls.Failed.Took
	}
	return sum
}

func TestFailuresInAnOutageNeedIndependentRequests(t *testing.T) {
	var p pair
	p.theirs.Calls[lockCall] = calls{Succeeded: timed{N: 100}, Failed: timed{N: 1}}
	p.ours.Calls[lockCall] = calls{Succeeded: timed{N: 100}, Failed: timed{N: 50}}
	for text, want := range map[string]bool{"restart=empty": false, "restart=empty load=2": true, "stall=2s": true} {
		if got := failedLocks.worse(mustParse(t, text), p); got != want {
			t.Errorf("%s: got worse = %v, want %v", text, got, want)
		}
	}
	p.theirs.Calls[lockCall].Failed.N = 0
	if !failedLocks.worse(mustParse(t, "restart=empty"), p) {
		t.Error("failures go unnoticed although the judge has none")
	}
}

func TestSomeCallersCancelAfterAcquiring(t *testing.T) {
	cancelled := map[bool]int{} // the only worker makes one call at a time
	watching := func(s *setup, clients []client) process {
		p := withRedsync(s, clients)
		p.keep = func(ctx context.Context, q *request, work, lose func()) error {
			err := keepInLoop(ctx, q, work, lose)
			cancelled[ctx.Err() != nil]++
			return err
		}
		return p
	}
	playerWith(t, watching)(order{Scenario: mustParse(t, "api=Do cancels=0.75"), Seed: 1})
	if cancelled[false] == 0 || cancelled[true] < 2*cancelled[false] {
		t.Errorf("got %v, want about three of four contexts cancelled", cancelled)
	}
}
