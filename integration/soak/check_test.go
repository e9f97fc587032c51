package soak

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/redlatch/redlatch/integration/lab/sim/history"
)

// call returns the record of a successful call by the given client. All such records use the same lock name.
func call(client string, op history.Op, start, end time.Duration) history.Call {
	return history.Call{Client: client, Name: "lock", Value: client + "'s value", Op: op, OK: true, Start: start, End: end}
}

func locks(client string, start, end, until time.Duration) history.Call {
	c := call(client, history.Lock, start, end)
	c.Until = until
	return c
}

func extends(client string, start, end, until time.Duration) history.Call {
	c := call(client, history.Extend, start, end)
	c.Until = until
	return c
}

func valid(client string, start, end time.Duration) history.Call {
	return call(client, history.Valid, start, end)
}

func unlocks(client string, start, end time.Duration) history.Call {
	return call(client, history.Unlock, start, end)
}

func fails(c history.Call) history.Call {
	c.OK, c.Until = false, 0
	if c.Op == history.Lock {
		c.Value = ""
	}
	return c
}

func elsewhere(c history.Call) history.Call {
	c.Name = "another"
	return c
}

// Check finds overlaps and calls that are not linearizable. It reports nothing for correct histories.
func TestCheck(t *testing.T) {
	const ok, illegal = porcupine.Ok, porcupine.Illegal
	a := locks("a", 10, 20, 100) // the first call of most histories
	for _, c := range []struct {
		name     string
		calls    []history.Call
		overlaps int
		order    porcupine.CheckResult
	}{
		{"nothing", nil, 0, ok},
		{"a Lock", []history.Call{a}, 0, ok},
		{"two locks", []history.Call{a, elsewhere(locks("b", 10, 20, 100))}, 0, ok},
		{"two Locks at once", []history.Call{a, locks("b", 10, 20, 100)}, 1, illegal},
		{"a Lock before Until", []history.Call{a, locks("b", 30, 99, 200)}, 1, illegal},
		{"a Lock after Until", []history.Call{a, locks("b", 30, 101, 200)}, 0, ok},
		{"a Lock that failed", []history.Call{a, fails(locks("b", 30, 50, 0))}, 0, ok},
		{"two Locks after one Until", []history.Call{a, locks("b", 30, 101, 200), locks("c", 30, 102, 200)}, 1, illegal},

		{"a Lock before Unlock was called", []history.Call{a, unlocks("a", 50, 60), locks("b", 30, 49, 200)}, 1, illegal},
		{"a Lock while Unlock is under way", []history.Call{a, unlocks("a", 50, 60), locks("b", 30, 51, 200)}, 0, ok},
		{"a Lock after Unlock", []history.Call{a, unlocks("a", 50, 60), locks("b", 70, 80, 200)}, 0, ok},
		{"a Lock while Unlock fails", []history.Call{a, fails(unlocks("a", 50, 60)), locks("b", 30, 51, 200)}, 0, ok},
		{"a Lock before Unlock fails", []history.Call{a, fails(unlocks("a", 50, 60)), locks("b", 30, 49, 200)}, 1, illegal},
		{"a Lock long after Unlock failed", []history.Call{a, fails(unlocks("a", 50, 60)), locks("b", 70, 80, 200)}, 0, ok},
		{"a Lock after Until, before Unlock fails", []history.Call{a, locks("b", 30, 101, 200), fails(unlocks("a", 150, 160))}, 0, ok},
		{"an Unlock after another's Lock", []history.Call{a, locks("b", 101, 110, 200), unlocks("a", 120, 130)}, 0, illegal},
		{"an Unlock under way at another's Lock", []history.Call{a, locks("b", 101, 110, 200), unlocks("a", 109, 130)}, 0, ok},
		{"an Unlock after Until", []history.Call{a, unlocks("a", 120, 130)}, 0, ok},
		{"an Unlock that failed, and again", []history.Call{a, fails(unlocks("a", 50, 60)), locks("b", 55, 58, 200), unlocks("a", 70, 80)}, 0, ok},

		{"an Extend", []history.Call{a, extends("a", 50, 60, 150), locks("b", 140, 151, 200)}, 0, ok},
		{"a Lock before the new Until", []history.Call{a, extends("a", 50, 60, 150), locks("b", 140, 149, 200)}, 1, illegal},
		{"an Extend that failed", []history.Call{a, fails(extends("a", 50, 60, 0)), locks("b", 90, 101, 200)}, 0, ok},
		{"an Extend to less", []history.Call{a, extends("a", 50, 60, 80), locks("b", 70, 81, 200)}, 0, ok},
		{"an Extend after another's Lock", []history.Call{a, locks("b", 101, 110, 200), extends("a", 120, 130, 220)}, 1, illegal},
		{"an Extend after another's Unlock", []history.Call{a, locks("b", 101, 110, 200), unlocks("b", 111, 115), extends("a", 120, 130, 220)}, 0, illegal},
		{"an Extend after one's own Unlock", []history.Call{a, unlocks("a", 50, 60), extends("a", 70, 80, 170)}, 0, illegal},

		{"a Valid", []history.Call{a, valid("a", 50, 60)}, 0, ok},
		{"a Valid after Until", []history.Call{a, valid("a", 120, 130)}, 0, ok},
		{"a Valid of a lock that was never acquired", []history.Call{valid("a", 50, 60)}, 0, illegal},
		{"a Valid after another's Lock", []history.Call{a, locks("b", 101, 110, 200), valid("a", 120, 130)}, 0, illegal},
		{"a Valid under way at another's Lock", []history.Call{a, locks("b", 101, 110, 200), valid("a", 109, 130)}, 0, ok},
		{"a Valid after one's own Unlock", []history.Call{a, unlocks("a", 50, 60), valid("a", 70, 80)}, 0, illegal},
		{"a Valid that failed", []history.Call{a, unlocks("a", 50, 60), fails(valid("a", 70, 80))}, 0, ok},
	} {
		t.Run(c.name, func(t *testing.T) {
			v := Check(c.calls, time.Minute)
			if len(v.Overlaps) != c.overlaps || v.Order != c.order {
				t.Errorf("got %d overlaps and order %s, want %d and %s", len(v.Overlaps), v.Order, c.overlaps, c.order)
			}
			if good := c.overlaps == 0 && c.order == ok; (v.Err() == nil) != good {
				t.Errorf("got the error %v, want an error: %v", v.Err(), !good)
			}
			if _, found := v.unplaced(); found != (c.order == illegal) {
				t.Errorf("unplaced has found an operation: %v, with order %s", found, c.order)
			}
		})
	}
}

// If Check times out, Verdict.Err must return an error.
func TestCheckTimeout(t *testing.T) {
	var calls []history.Call
	for i := range 60 { // all calls overlap, so Check has to try a huge number of orders
		client := string(rune('A' + i))
		calls = append(calls, locks(client, 10, 1000, 2000), unlocks(client, 11, 999))
	}
	calls = append(calls, valid("another", 1001, 1002))
	v := Check(calls, time.Millisecond)
	if v.Order != porcupine.Unknown || v.Err() == nil {
		t.Errorf("got %s, %v, want Unknown and an error", v.Order, v.Err())
	}
}

// When the check fails, the error must list the calls and faults from around the time of the failure. It must also name
// the file that contains the visualization.
func TestConclude(t *testing.T) {
	l := newLog()
	l.event("node #1: pause")
	l.call(locks("a", l.start+10, l.start+20, l.start+100))
	l.call(locks("b", l.start+30, l.start+50, l.start+200))
	_, err := l.conclude()
	if err == nil {
		t.Fatal("got nil, want an error")
	}
	text := err.Error()
	for _, want := range []string{"two holders", "not linearizable", "Lock b's ", "node #1: pause", "faults"} {
		if !strings.Contains(text, want) {
			t.Errorf("got %s\nwant text that contains %q", text, want)
		}
	}
	_, file, _ := strings.Cut(text, "visualization: ")
	if drawn, err := os.ReadFile(file); err != nil || len(drawn) == 0 {
		t.Errorf("got a visualization of %d bytes, %v, want more", len(drawn), err)
	}
	os.Remove(file)
}

// The error of log.conclude must include the violations that were recorded while the round was running.
func TestConcludeViolations(t *testing.T) {
	l := newLog()
	if _, err := l.conclude(); err != nil {
		t.Errorf("got %v for an empty history, want nil", err)
	}
	l.checkDuration(locks("a", 0, 0, 0), tolerance+10*time.Millisecond, 10*time.Millisecond)
	if _, err := l.conclude(); err != nil {
		t.Errorf("got %v for a call that returned in time, want nil", err)
	}
	l.checkDuration(locks("a", 0, 0, 0), tolerance+11*time.Millisecond, 10*time.Millisecond)
	if _, err := l.conclude(); err == nil || !strings.Contains(err.Error(), "at most 10ms is expected") {
		t.Errorf("got %v for a call that took too long, want an error about its duration", err)
	}
}

func TestLockedAfterExpiry(t *testing.T) {
	got := lockedAfterExpiry([]history.Call{
		locks("a", 10, 20, 100),
		locks("b", 30, 101, 200), unlocks("b", 110, 120),
		locks("c", 130, 140, 200), fails(unlocks("c", 150, 160)),
		locks("d", 170, 210, 300), elsewhere(locks("e", 170, 210, 300)),
	})
	if got != 2 {
		t.Errorf("got %d locks after expiry, want 2", got)
	}
}
