package main

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/redlatch/redlatch/integration/internal/report"
)

// A rule names the cause of some faults. A list that is empty matches all values.
type rule struct {
	name, text  string
	concerns    []concern
	contenders  []contender
	deployments []deployment
	clients     []client
	loads       []load
	events      []event
}

var (
	anyConnections = []concern{peakConnections, openedConnections, closedConnections}
	anyGoRedis     = []client{goRedis9, goRedis8, hooked, wrapped, keptPool, perRequest}
	anyRueidis     = []client{rueidisLib, valkeyGo}
)

// rules contains the known causes. The first rule that matches applies. After a change, make parity ARGS=-render
// rewrites the page, and prints each worse situation with its cause.
var rules = []rule{{
	name: "Restart without data",
	text: "Every library grants the lost locks again, and faster handoffs admit more callers. " +
		"The [restart guard](../operating.md#choosing-a-protection) prevents that, and is off here.",
	concerns:    []concern{doubleHolds},
	deployments: []deployment{oneServer, noChannels, distantTLS},
	events:      []event{crash},
}, {
	name:        "Two masters",
	text:        "Sentinel's old master keeps serving. With every library, a lock that is held at the switch is lost, or blocked until it expires.",
	concerns:    []concern{lostLocks, failedCalls, fewTurns},
	deployments: []deployment{sentinel},
	events:      []event{failover},
}, {
	name:        "Later errors",
	text:        "After many failed dials, go-redis fails commands at once. redsync's retries reach that state sooner.",
	concerns:    []concern{slowGets},
	deployments: []deployment{cluster},
	clients:     anyGoRedis,
	events:      []event{crash},
}, {
	name:        "Dial timing",
	text:        "During an outage, go-redis dials once a second, so chance decides when a process recovers.",
	concerns:    []concern{failedGets},
	deployments: []deployment{sentinel},
	clients:     anyGoRedis,
	events:      []event{crash},
}, {
	name:     "Random delays",
	text:     "rueidis repeats a GET after random, growing delays.",
	concerns: []concern{slowGets},
	clients:  anyRueidis,
	events:   []event{crash},
}, {
	name:     "Full pool",
	text:     "With every library, a GET can miss its deadline behind stalled lock calls.",
	concerns: []concern{failedGets},
	events:   []event{longStall},
}, {
	name:     "Mixed rollout",
	text:     "The count includes the [processes still on redsync](../from-redsync.md#rolling-it-out), which acquire a saturated lock only between two turns.",
	concerns: []concern{failedCalls},
	loads:    []load{halfRedsync, sixRedsync},
}, {
	name:       "Pauses for redsync",
	text:       "The drop-in regularly leaves the lock free for processes that still use redsync.",
	concerns:   []concern{finishedInTime},
	contenders: []contender{dropIn},
	loads:      []load{deadlines150, deadlines200, deadlines1000},
}, {
	name:     "Leaving a replica",
	text:     "The driver closes connections to a demoted master. redsync stays on them.",
	concerns: anyConnections,
	clients:  anyRueidis,
	events:   []event{failover},
}, {
	name:     "Probes",
	text:     "While a server is silent, redlatch looks for a working connection.",
	concerns: anyConnections,
	events:   []event{stall, longStall, crash, hungMaster, failover},
}, {
	name:        "Cluster subscriptions",
	text:        "Before go-redis subscribes, it reloads the slots from a random server, and keeps that connection.",
	concerns:    []concern{peakConnections, openedConnections},
	deployments: []deployment{cluster},
	clients:     []client{goRedis9, hooked, wrapped, perRequest},
}, {
	name:     "Late dials",
	text:     "rueidis opens its connections at their first use, and the subscription needs its own.",
	concerns: []concern{openedConnections},
	clients:  anyRueidis,
	events:   []event{noEvent, dropped},
}, {
	name:        "Distant handoffs",
	text:        "A handoff between processes takes two round trips. On a saturated lock, one of redsync's retries often arrives sooner.",
	concerns:    []concern{fewTurns},
	deployments: []deployment{distantTLS},
	loads:       []load{saturated},
}}

func (r rule) matches(s situation, f fault) bool {
	return allows(r.concerns, f.concern) && allows(r.contenders, f.contender) &&
		allows(r.deployments, s.Deployment) && allows(r.clients, s.Client) &&
		allows(r.loads, s.Load) && allows(r.events, s.Event)
}

func allows[T comparable](values []T, v T) bool {
	return len(values) == 0 || slices.Contains(values, v)
}

func causeOf(s situation, f fault) report.Cause {
	for _, r := range rules {
		if r.matches(s, f) {
			return report.Cause{Name: r.name, Text: r.text}
		}
	}
	return report.Unexplained(f.concern.String())
}

// mainFault returns the most serious fault of a row, if it has any. Faults beyond the noise come first.
func (r row) mainFault() (fault, bool) {
	faults := r.sum().faults(r.situation)
	if len(faults) == 0 {
		return fault{}, false
	}
	if r.verdict() == worse {
		faults = slices.DeleteFunc(faults, func(f fault) bool { return f.noise })
	}
	return slices.MinFunc(faults, bySeriousness), true
}

func bySeriousness(a, b fault) int {
	return cmp.Or(cmp.Compare(a.concern, b.concern), cmp.Compare(b.factor(), a.factor()))
}

func (f fault) loss(s situation) report.Loss {
	text := fmt.Sprintf("%s (%s, %s)", f, f.contender, s)
	return report.Loss{Cause: causeOf(s, f), Text: text, Factor: f.factor(), Noise: f.noise}
}

// loss describes the main fault of a row, if it has any.
func (r row) loss() (report.Loss, bool) {
	f, found := r.mainFault()
	if !found {
		return report.Loss{}, false
	}
	return f.loss(r.situation), true
}

// losses returns one loss for each row that is worse than redsync by any amount, beginning with the most serious concern.
func losses(rows []row) []report.Loss {
	var byConcern [closedConnections + 1][]report.Loss
	for _, r := range rows {
		if f, found := r.mainFault(); found {
			byConcern[f.concern] = append(byConcern[f.concern], f.loss(r.situation))
		}
	}
	return slices.Concat(byConcern[:]...)
}
