package main

import (
	"io"
	"strings"
	"testing"
)

func TestParse(t *testing.T) {
	all := len(standbyRows) + len(allRows()) + len(deadlineRows())
	for args, want := range map[string]struct {
		situations int
		full       bool
	}{
		"-v":                                     {all, true},
		"-once":                                  {all, false},
		"-for 1s":                                {all, false},
		"-render -docs docs":                     {all, true},
		"-only deadlines|permits":                {len(deadlineRows()), false},
		"-only long-holds":                       {4, false},
		"all/hooked/long-holds/restart-from-aof": {4, false},
		"-only handoffs":                         {2, false},
		"cluster/all/saturated/none":             {len(clients) - 1, false},
		"acl,cluster/hooked/all/crash":           {2 * len(allLoads), false},
		"acl/hooked/free-names/long-stall":       {1, false},
		"all/hooked/handoffs/moving-slot":        {1, false},
		"all/hooked/handoffs/hung-master":        {2, false},
	} {
		s, err := parse(strings.Fields(args), io.Discard)
		if err != nil || len(s.situations) != want.situations || s.full != want.full {
			t.Errorf("%s: got %d situations, full %t, %v, want %+v", args, len(s.situations), s.full, err, want)
		}
	}
	for _, args := range []string{"-render", "-render -docs docs -once", "-only nothing", "-only (", "-for -1s", "cluster", "cluster/redigo/saturated/none", "cloud/redigo/saturated/none"} {
		var printed strings.Builder
		if _, err := parse(strings.Fields(args), &printed); err == nil || printed.Len() == 0 {
			t.Errorf("%s: got %v and printed %q, want an error and its reason", args, err, &printed)
		}
	}
}
