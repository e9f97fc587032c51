package demo

import (
	"strings"
	"testing"
	"time"
)

const ms = time.Millisecond

// printed returns the text of the events. It omits events that the demo does not print as text.
func printed(events []event) string {
	var lines []string
	for _, e := range events {
		if e.kind != waiting && e.kind != ended {
			lines = append(lines, e.String())
		}
	}
	return strings.Join(lines, "\n")
}

func TestRefereeRecordsTurns(t *testing.T) {
	r := newReferee(2)
	var events []event
	add := func(e []event) { events = append(events, e...) }
	add(r.wait(1, 0))
	add(r.wait(2, 0))
	add(r.enter(1, 10*ms, time.Second))
	add(r.leave(1, 30*ms, false))
	add(r.enter(2, 30*ms, time.Second)) // the turn of replica 1 ends at the same time, so there is no overlap
	add(r.leave(2, 75*ms, false))
	want := `replica 1 acquired the lock (waited 0.010s)
replica 1 released the lock (held 0.020s)
replica 2 acquired the lock (waited 0.030s)
replica 2 released the lock (held 0.045s)`
	if got := printed(events); got != want || r.overlaps != 0 {
		t.Errorf("got %d overlaps and\n%s\nwant none and\n%s", r.overlaps, got, want)
	}
}

func TestRefereeDetectsOverlap(t *testing.T) {
	r := newReferee(3)
	r.enter(1, 10*ms, time.Second)
	if got, want := printed(r.enter(2, 20*ms, time.Second)), "replica 2 acquired the lock (waited 0.020s)\nOVERLAP: replica 2 acquired the lock while replica 1 held it"; got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	if got, want := printed(r.enter(3, 30*ms, time.Second)), "OVERLAP: replica 3 acquired the lock while replica 1 and replica 2 held it"; !strings.HasSuffix(got, want) {
		t.Errorf("got\n%s\nwant text that ends with\n%s", got, want)
	}
	if r.overlaps != 2 {
		t.Errorf("got %d overlaps, want 2", r.overlaps)
	}
	r.leave(1, 40*ms, false)
	r.leave(2, 40*ms, false)
	r.leave(3, 40*ms, false)
	if r.enter(1, 50*ms, time.Second); r.overlaps != 2 {
		t.Errorf("got %d overlaps after a turn without an overlap, want 2", r.overlaps)
	}
}

func TestRefereeDetectsExpiredLock(t *testing.T) {
	r := newReferee(2)
	r.enter(1, 10*ms, 100*ms)
	events := r.enter(2, 110*ms, time.Second)
	want := "replica 1 lost the lock: it expired during the turn\nreplica 2 acquired the lock (waited 0.110s)"
	if got := printed(events); got != want || events[0].at != 110*ms {
		t.Errorf("got the first event at %v, and\n%s\nwant 110ms, and\n%s", events[0].at, got, want)
	}
	if got := printed(r.leave(1, 120*ms, true)); got != "" { // the referee has already recorded the loss
		t.Errorf("got %q when the replica reports the loss, want nothing", got)
	}
	if r.overlaps != 0 || r.replicas[0].lost != 1 {
		t.Errorf("got %d overlaps and %d lost, want 0 and 1", r.overlaps, r.replicas[0].lost)
	}
}

func TestRefereeRecordsReportedLoss(t *testing.T) {
	r := newReferee(1)
	r.enter(1, 10*ms, 100*ms)
	r.leave(1, 109*ms, true)
	if r.replicas[0].lost != 1 {
		t.Errorf("got %d lost, want 1", r.replicas[0].lost)
	}
}

func TestRefereeRecordsCrashOfHolder(t *testing.T) {
	r := newReferee(2)
	r.enter(1, 10*ms, time.Second)
	want := "replica 1: exit status 3; other replicas can acquire the lock when it expires"
	if got := printed(r.end(1, 20*ms, "exit status 3")); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if r.enter(2, 30*ms, time.Second); r.overlaps != 0 {
		t.Errorf("got an overlap with a replica that has ended")
	}
	if r.allEnded() {
		t.Error("allEnded: got true before replica 2 had ended, want false")
	}
	r.end(2, 40*ms, "")
	if !r.allEnded() {
		t.Error("allEnded: got false after all replicas had ended, want true")
	}
}
