package main

import (
	"math"
	"reflect"
	"testing"
	"time"
)

func TestFreeNamesAreNeverContended(t *testing.T) {
	plans := freeNames.plans(oneServer, time.Second)
	if len(plans) != 1 {
		t.Fatalf("got %d processes, want 1", len(plans))
	}
	locks := make(map[int]bool)
	for _, a := range plans[0].Arrivals {
		locks[a.Lock] = true
	}
	if calls := len(plans[0].Arrivals); calls != 200 || len(locks) != 200 {
		t.Errorf("got %d calls on %d locks, want 200 on 200", calls, len(locks))
	}
}

func TestSteadyLoadsUseTheirShare(t *testing.T) {
	const duration = 100 * time.Second
	for l, share := range steadyShares {
		plans := l.plans(oneServer, duration)
		if !reflect.DeepEqual(plans, l.plans(oneServer, duration)) {
			t.Errorf("%s: two calls return different plans", l)
		}
		calls, slow := 0, 0
		for _, p := range plans {
			for _, a := range p.Arrivals {
				if calls++; a.Hold == slowHold {
					slow++
				}
			}
		}
		if got := float64(calls) * oneServer.turn().Seconds() / duration.Seconds(); math.Abs(got/share-1) > 0.05 || slow != 1 {
			t.Errorf("%s: got %.2f of the capacity and %d slow holders, want %.2f and 1", l, got, slow, share)
		}
	}
}
