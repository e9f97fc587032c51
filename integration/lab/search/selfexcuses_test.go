package search

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// This file tests that the excuses hide no other loss than the stated one.

func TestExcusesForOutcomesHaveMeasuredCeilings(t *testing.T) {
	for _, e := range excuses {
		if slices.Contains(outcomes, e.measure) && !hasMeasuredCeiling(t, e) {
			t.Errorf("%q, %s: the excuse must accept its sample, and reject twice that loss", e.statement, e.measure.name)
		}
	}
}

func TestUnmeasuredCeilingsAreRejected(t *testing.T) {
	for name, e := range map[string]excuse{
		"no ceiling":       cost(failedLocks),
		"no sample":        upTo(failedLocks, margin{1.3, 15}, sample{}),
		"another scenario": upTo(failedLocks, margin{1.3, 15}, sample{0, 10, "valid=yes"}),
		"too low":          upTo(failedLocks, margin{1.3, 5}, sample{0, 10, "setnx=yes"}),
		"too high":         upTo(failedLocks, margin{1.3, 25}, sample{0, 10, "setnx=yes"}),
		"all calls":        upTo(failedLocks, margin{1.3, 100}, sample{0, 80, "setnx=yes"}),
		"too few finish":   upTo(finished, margin{4, 1}, sample{100, 50, "setnx=yes"}),
	} {
		e.knobs = "setnx"
		if hasMeasuredCeiling(t, e) {
			t.Errorf("%s: the excuse is accepted", name)
		}
	}
}

func hasMeasuredCeiling(t *testing.T, e excuse) bool {
	std := &standard{kind: original, allowances: []allowance{e.allowance}}
	measured := finding{Scenario: mustParse(t, e.sample.scenario), Measure: e.measure.name, Theirs: e.sample.theirs, Ours: e.sample.ours}
	return std.cover(measured) != nil && std.cover(doubled(measured, e.measure)) == nil
}

// doubled returns a finding with twice the loss. A share ends at 100 %.
func doubled(f finding, m *measure) finding {
	loss := m.loss(f.Theirs, f.Ours)
	switch {
	case m.moreIsBetter:
		f.Theirs += loss
	case strings.HasPrefix(m.name, "%"):
		f.Ours = min(f.Ours+loss, 100)
	default:
		f.Ours += loss
	}
	return f
}

func TestLossFailsBeyondItsCeilingOrItsSentence(t *testing.T) {
	const hot = "names=one processes=4 "
	for _, test := range []struct {
		scenario         string
		finished, failed int // of 100 requests, which all finish with redsync
		want             string
	}{
		{hot + "rtt=80ms servers=3", 70, 0, distant},
		{hot + "rtt=80ms hold=300ms", 70, 0, distant},
		{hot + "rtt=80ms servers=3", 40, 0, ""},
		{hot + "rtt=80ms servers=3", 100, 20, ""},
		{hot + "servers=3", 70, 0, ""},
		{hot + "rtt=80ms values=request", 70, 0, ""},
		{hot + "rtt=80ms nochannels=yes", 70, 0, ""},
		{hot + "rtt=80ms mixed=yes", 70, 0, ""},
		{hot + "busy=200ms", 70, 0, ""},
		{"names=one rtt=80ms servers=3", 70, 0, ""},

		{hot + "ctx=deadline patience=100ms hold=50ms", 70, 0, longWork},
		{hot + "ctx=deadline patience=100ms hold=50ms", 50, 0, ""},
		{hot + "ctx=deadline hold=300ms", 70, 0, ""},

		{hot + "servers=3 down=dies", 100, 20, unevenTries},
		{hot + "servers=3 down=dies", 100, 50, ""},
		{hot + "servers=3 down=dies trylock=yes", 100, 20, ""},
		{hot + "servers=3 down=dies tries=1", 100, 20, ""},
		{hot + "servers=3 down=dies ctx=deadline", 100, 20, ""},
		{hot + "tries=3", 100, 20, ""},
	} {
		j := newJudge(t, 1, newStandard("redsync"))
		j.theirs = func(order) counts { return ofHundredRequests(100, 0) }
		j.ours = func(o order) counts {
			if !o.Scenario.hasAll(test.scenario) {
				return j.theirs(o)
			}
			return ofHundredRequests(test.finished, test.failed)
		}
		found := j.examine(mustParse(t, test.scenario))
		if len(found) != 1 {
			t.Fatalf("%+v: got %v, want one finding", test, found)
		}
		got := ""
		if a := j.cover(found[0]); a != nil {
			got = a.statement
		}
		if got != test.want {
			t.Errorf("%+v: got the excuse %q", test, got)
		}
	}
}

func ofHundredRequests(finished, failed int) counts {
	c := counts{Runs: 1, Finished: finished}
	c.Calls[lockCall] = calls{Succeeded: timed{N: 100 - failed}, Failed: timed{N: failed}}
	return c
}

func TestLongWorkTakesHalfOfTheTimeLimit(t *testing.T) {
	for _, name := range combine("1s 2s 8s 30s", "100ms 1s 5s", "5ms 50ms 300ms 0.6x 2.5x") {
		values := strings.Split(name, "/")
		s := mustParse(t, fmt.Sprintf("ctx=deadline expiry=%s patience=%s hold=%s", values[0], values[1], values[2]))
		chosen, err := s.setup()
		must(t, err)
		if got, want := s.hasAll(halfOfLimit), 2*chosen.hold >= chosen.patience; got != want {
			t.Errorf("%v: got %v, want %v", s, got, want)
		}
	}
}
