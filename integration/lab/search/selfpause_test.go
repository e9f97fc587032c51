package search

import "testing"

// This file tests that the pause takes part in the search, and that its prices hide no other loss.

func TestServersCauseThePauseThatRedisWould(t *testing.T) {
	for text, pauses := range map[string]bool{
		"restart=with-data":             false,
		"restart=empty":                 true,
		"restart=empty servers=3":       false,
		"restart=failover":              true,
		"restart=failover ctx=deadline": false,
	} {
		c := playerWith(t, withRedlatch)(order{Scenario: mustParse(t, "api=Do outage=100ms requests=20 "+text), Seed: 1})
		if longest := c.Calls[lockCall].Succeeded.Longest.Seconds(); (longest > 7) != pauses {
			t.Errorf("%s: the longest Lock takes %.1f s, want a pause: %v", text, longest, pauses)
		}
	}
}

func TestPauseMayCostAsMuchAsALongerOutage(t *testing.T) {
	for _, test := range []struct {
		judge, scenario  string
		finished, failed int // of 100 requests; all finish with the judge, and 50 in its longer outage
		wantFinding      bool
	}{
		{"redsync", "restart=empty load=2", 50, 50, false},
		{"redsync", "restart=empty load=2", 20, 50, true},
		{"redsync", "restart=empty load=2", 50, 80, true},
		{"redsync", "restart=with-data load=2", 50, 0, true},
		{"redsync", "restart=with-data outage=8s load=2", 50, 0, false},
		{"0.10.0", "restart=with-data outage=8s load=2", 50, 0, false},
		{"0.10.0", "restart=with-data outage=8s load=2", 50, 50, true},
		{"0.10.0", "restart=with-data outage=8s load=2 servers=3", 50, 0, true},
		{"0.10.0", "restart=with-data outage=8s load=2 trylock=yes", 50, 0, true},
		{"0.10.0", "restart=empty load=2", 50, 0, true},
		{"redsync", "api=Do restart=failover load=2", 50, 0, false},
		{"redsync", "restart=failover load=2 tries=100 delay=2s", 50, 0, false},
		{"redsync", "restart=failover load=2", 50, 0, true},
		{"redsync", "api=Do restart=failover load=2 trylock=yes", 50, 0, true},
		{"redsync", "api=Do restart=failover load=2 ctx=deadline", 50, 50, true},
		{"HEAD", "restart=empty load=2", 50, 0, true},
	} {
		j := &judge{standard: newStandard(test.judge), known: map[string]pair{}}
		j.ours = func(order) counts { return ofHundredRequests(test.finished, test.failed) }
		j.theirs = func(o order) counts {
			if o.Scenario.has("outage=10s") {
				return ofHundredRequests(50, 50)
			}
			return ofHundredRequests(100, 0)
		}
		if found := j.examineAimed(mustParse(t, test.scenario)); (len(found) > 0) != test.wantFinding {
			t.Errorf("%+v: got %v", test, found)
		}
	}
}
