package main

import (
	"slices"
	"testing"
)

// Each pair of values is in a row, except for the pairs that are known to be impossible.
func TestRowsCoverEveryPair(t *testing.T) {
	rows := allRows()
	dimensions := [][]string{texts(deployments), texts(clients), texts(loads), texts(events)}
	var missing []string
	for i := range dimensions {
		for j := range i {
			for _, a := range dimensions[j] {
				for _, b := range dimensions[i] {
					if !slices.ContainsFunc(rows, func(s situation) bool { return s.values()[j] == a && s.values()[i] == b }) {
						missing = append(missing, a+" "+b)
					}
				}
			}
		}
	}
	impossible := []string{
		"cluster redigo", "one-server moving-slot", "one-server hung-master", "three-servers moving-slot",
		"three-servers hung-master", "sentinel moving-slot", "acl moving-slot", "acl hung-master", "tls-100ms moving-slot",
		"tls-100ms hung-master", "redigo moving-slot",
	}
	if !slices.Equal(missing, impossible) {
		t.Errorf("the rows lack the pairs %q, want only %q", missing, impossible)
	}
}

func texts[T ~string](values []T) (all []string) {
	for _, v := range values {
		all = append(all, string(v))
	}
	return all
}

func TestRowsAreFewPossibleAndFixed(t *testing.T) {
	rows := allRows()
	if len(rows) > 104 {
		t.Errorf("got %d rows, want at most 104, or a run takes too long", len(rows))
	}
	if !slices.Equal(rows, allRows()) {
		t.Error("two calls return different rows")
	}
	for i, s := range rows {
		if err := s.validate(); err != nil || slices.Index(rows, s) != i {
			t.Errorf("%s is listed twice or impossible: %v", s, err)
		}
	}
}

func TestRowsContainTheFixedSituations(t *testing.T) {
	rows := allRows()
	for _, s := range slices.Concat(fixedRows, stallRows, []situation{closingRow}) {
		if !slices.Contains(rows, s) {
			t.Errorf("%s is missing", s)
		}
	}
	for _, d := range deployments {
		for l := range steadyShares {
			if !slices.ContainsFunc(rows, func(s situation) bool { return s.Deployment == d && s.Load == l && s.Event == noEvent }) {
				t.Errorf("%s has no row for %s without an event", d, l)
			}
		}
	}
}
