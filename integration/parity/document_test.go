package main

import (
	"errors"
	"slices"
	"testing"
)

func TestGoalsUseTheWorstRow(t *testing.T) {
	finishing := func(d deployment, l load, inTime ...int) row {
		r := run{capacity: 200}
		for c, n := range inTime {
			r.figures[c].inTime = n
		}
		return row{situation: situation{d, goRedis9, l, noEvent}, runs: []run{r}}
	}
	text := results([]row{
		finishing(oneServer, deadlines150, 100, 120, 130), finishing(threeServers, deadlines150, 100, 150, 105),
		finishing(oneServer, deadlines200, 100, 110, 120), finishing(noChannels, deadlines200, 100, 108, 111),
		finishing(oneServer, deadlines1000, 100, 100, 100), {situation: situation{noChannels, goRedis9, deadlines1000, noEvent}, err: errors.New("no server")},
		finishing(oneServer, permits200, 0, 0, 170),
	}, "")
	for _, want := range []string{
		"On an [overloaded lock](#requests-with-deadlines), the drop-in and `Do` finish 1 to 1.50 times as many requests in time as redsync.",
		"| 1.5 times the capacity: finished in time / redsync's | ≥ 1.1 | 1.20 | 1.05 | **no** |",
		"| twice the capacity, one server: finished in time / redsync's | ≥ 1.1 | 1.10 | 1.20 | yes |",
		"| twice the capacity, three servers or polling: the same | ≥ 1.1 | 1.08 | 1.11 | **no** |",
		"| 10 times the capacity: finished in time / redsync's | ≥ 1 | 1 | 1 | **no** |",
		"| permits at twice their capacity: finished in time / capacity | ≥ 0.8 | | 0.850 | yes |",
		"| acl, go-redis-v9, deadlines-1000, none | not measured | 0 | error: no server |",
	} {
		if !slices.Contains(lines(text), want) {
			t.Errorf("the results lack %q:\n%s", want, text)
		}
	}
}
