package line

import (
	"testing"
	"time"
)

func TestNextRequestForPermit(t *testing.T) {
	const ms = time.Millisecond
	now := time.Now()
	long := now.Add(-time.Hour)
	notified := func(place int, free time.Time) view {
		return view{at: now, place: place, cue: byNotices, free: free}
	}
	for _, test := range []struct {
		rule string
		v    permitView
		want plan
	}{
		{"a client joins at once", permitView{state: joining}, plan{at: atOnce}},
		{"a goroutine that is not the first only waits for an offer", permitView{state: following}, plan{}},
		{"unless it may have missed one", permitView{state: following, view: view{soon: now}}, plan{at: now}},
		{"a client retries if the nodes do not answer", permitView{state: unreachable}, plan{retries: true}},
		{"a client declines a taken permit at once", permitView{state: declining, idle: now}, plan{at: now}},
		{"the pause after further failures grows to a limit", permitView{state: declining, idle: now, failures: 99}, plan{at: now.Add(250 * ms)}},
		{"the first client scans four times a second", permitView{state: inQueue, view: notified(1, time.Time{}), first: long, scanned: now}, plan{at: now.Add(250 * ms)}},
		{"a client far back scans once a second", permitView{state: inQueue, view: notified(500, time.Time{}), first: long, scanned: now.Add(-300 * ms)}, plan{at: now.Add(700 * ms)}},
		{"the third client looks for an expired key later than the first", permitView{state: inQueue, view: notified(3, now), first: now}, plan{at: now.Add(100 * ms)}},
		{"a goroutine that becomes the first ignores old expiries", permitView{state: inQueue, view: notified(1, now), first: now.Add(ms)}, plan{at: now.Add(251 * ms)}},
		{"the first client polls at least every 50 ms", permitView{state: inQueue, view: view{at: now, place: 1}, first: long, idle: now}, plan{at: now.Add(50 * ms)}},
		{"a client far back polls before an offer lapses", permitView{state: inQueue, view: view{at: now, place: 99}, permits: 2, first: long, idle: now}, plan{at: now.Add(200 * ms)}},
		{"without a queue, the pause depends on the number of permits", permitView{state: passing, view: view{at: now}, permits: 2, first: long, idle: now}, plan{at: now.Add(300 * ms)}},
		{"without a queue, a goroutine that becomes the first tries at once", permitView{state: passing, first: now, idle: long}, plan{at: atOnce}},
	} {
		if got := test.v.next(); got != test.want {
			t.Errorf("%s: got a request after %v (retries: %v), want %v (%v)", test.rule, got.at.Sub(now), got.retries, test.want.at.Sub(now), test.want.retries)
		}
	}
}
