package checkup_test

import (
	"regexp"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch/check"
	"github.com/redlatch/redlatch/internal/checkup"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/quorum"
)

// A deployment is a master that has two replicas or belongs to a cluster, with the options of its locks.
type deployment struct {
	lag, nodeTimeout              time.Duration // one of them is 0
	expiry, minHold, guard, delay time.Duration
}

// safe applies the rules under "Choosing a protection" in docs/operating.md.
func (d deployment) safe() bool {
	overlap := d.lag + 2*time.Second
	if d.nodeTimeout > 0 {
		overlap = d.nodeTimeout / 2
	}
	guarded := d.guard >= max(d.expiry, d.minHold)+overlap && 3*overlap < 2*d.expiry
	return guarded || d.delay >= d.expiry+overlap
}

// warnings returns the texts of the findings that fail redlatch check --strict.
func (d deployment) warnings(t *testing.T) (texts []string) {
	master := goodServer("a")
	master.facts.Persistence.Fsync = "everysec" // a second finding, with its own advice
	master.facts.Replicas = 2
	master.facts.MinReplicas = &check.MinReplicas{ToWrite: 1, MaxLag: d.lag}
	if d.nodeTimeout > 0 {
		master.facts.Mode = "cluster"
		master.facts.ClusterTimeout = d.nodeTimeout
	}
	r := checkup.Run(t.Context(), checkup.Setup{
		Pools: []pool.Pool{master}, Rule: quorum.Majority(1), Names: make([][]string, 1), NodeTimeout: time.Second,
		Expiry: d.expiry, MinHold: d.minHold, Guard: d.guard, StartDelay: d.delay, Go: func(task func()) { go task() },
	})
	for _, f := range r.Findings {
		if f.Severity != check.SeverityNote {
			texts = append(texts, f.Text)
		}
	}
	return texts
}

var advised = regexp.MustCompile(`With(RestartGuard|StartDelay)\((.+?)\) or longer(?: after you set (\S+) to (\d+))?`)

// follow returns a deployment for each piece of advice in the warning.
func (d deployment) follow(warning string) (all []deployment) {
	for _, match := range advised.FindAllStringSubmatch(warning, -1) {
		next := d
		length, _ := time.ParseDuration(match[2])
		if match[1] == "RestartGuard" {
			next.guard = length
		} else {
			next.delay = length
		}
		switch number, _ := strconv.Atoi(match[4]); match[3] {
		case "min-replicas-max-lag":
			next.lag = time.Duration(number) * time.Second
		case "cluster-node-timeout":
			next.nodeTimeout = time.Duration(number) * time.Millisecond
		}
		all = append(all, next)
	}
	return all
}

// deployments returns combinations on both sides of each rule's limit, and on the limit.
func deployments() (all []deployment) {
	const s = time.Second
	for _, d := range []deployment{
		{lag: s}, {lag: 3 * s}, {lag: 4 * s}, {lag: 10 * s}, {lag: 18 * s},
		{nodeTimeout: 2 * s}, {nodeTimeout: 10 * s}, {nodeTimeout: 15 * s}, {nodeTimeout: 40 * s},
	} {
		for _, d.expiry = range []time.Duration{s, 4500 * time.Millisecond, 5 * s, 8 * s, 9 * s, 12 * s, 30 * s} {
			for _, d.minHold = range []time.Duration{0, 20 * s} {
				for _, margin := range []time.Duration{0, 5 * s, 7 * s, 12 * s, time.Hour} {
					guarded, delayed := d, d
					guarded.guard = max(d.expiry, d.minHold) + margin
					delayed.delay = d.expiry + margin
					all = append(all, guarded, delayed)
				}
				all = append(all, d)
			}
		}
	}
	return all
}

// A check accepts exactly the protections that the manual accepts. Each warning has advice, and each piece of advice
// leads to a protection that both accept.
func TestCheckAgreesWithTheManual(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, d := range deployments() {
			warnings := d.warnings(t)
			if (warnings == nil) != d.safe() {
				t.Fatalf("%#v: got the warnings %q, but the manual calls it safe: %v", d, warnings, d.safe())
			}
			fails := func(next deployment) bool { return !next.safe() || next.warnings(t) != nil }
			for _, warning := range warnings {
				if choices := d.follow(warning); choices == nil || slices.ContainsFunc(choices, fails) {
					t.Fatalf("%#v: got %q, want advice that suffices", d, warning)
				}
			}
		}
	})
}
