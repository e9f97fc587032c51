package sim

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redlatch/redlatch/integration/lab/sim/history"
)

// without returns the scenario with the given parts removed.
func (s *scenario) without(drop map[part]bool) *scenario {
	smaller := *s
	smaller.clients = slices.Clone(s.clients)
	for i := range smaller.clients {
		c := &smaller.clients[i]
		if drop[c.part] {
			c.workers = nil // the client itself remains, so that the other clients keep their numbers
		}
		c.workers = slices.Clone(c.workers)
		for j := range c.workers {
			w := &c.workers[j]
			w.cycles = withoutDropped(w.cycles, drop, func(c *cycle) part { return c.part })
			for k := range w.cycles {
				w.cycles[k].actions = withoutDropped(w.cycles[k].actions, drop, func(a *action) part { return a.part })
			}
		}
	}
	smaller.faults = withoutDropped(s.faults, drop, func(f *fault) part { return f.part })
	return &smaller
}

// withoutDropped returns all elements except for those whose parts are in the given set.
func withoutDropped[T any](all []T, drop map[part]bool, partOf func(*T) part) []T {
	return slices.DeleteFunc(slices.Clone(all), func(t T) bool { return drop[partOf(&t)] })
}

// shrink takes a scenario that breaks a rule, and returns parts that can be removed such that it still breaks this
// rule. It tries to remove smaller and smaller groups of parts, until every remaining part is necessary.
func shrink(t *testing.T, s *scenario) map[part]bool {
	rule, _ := firstViolation(t, s)
	drop := make(map[part]bool)
	for size := max(1, int(s.parts)/2); ; {
		shrunk := false
		for from := 0; from < int(s.parts); from += size {
			try := make(map[part]bool)
			for p := range drop {
				try[p] = true
			}
			for p := from; p < min(from+size, int(s.parts)); p++ {
				try[part(p)] = true
			}
			if len(try) == len(drop) {
				continue
			}
			if now, _ := firstViolation(t, s.without(try)); now == rule {
				drop, shrunk = try, true
			}
		}
		switch {
		case size > 1:
			size /= 2
		case !shrunk:
			return drop
		}
	}
}

// firstViolation plays a scenario. It returns the first rule that was broken, and the message of this violation. Both
// are empty if no rule was broken.
func firstViolation(t *testing.T, s *scenario) (rule, violation string) {
	o := play(t, s, nil)
	if len(o.violations) == 0 {
		return "", ""
	}
	rule, _, _ = strings.Cut(o.violations[0], ":")
	return rule, o.violations[0]
}

// parseParts parses the output of formatParts, for example "0-3,7".
func parseParts(text string) (map[part]bool, error) {
	parts := make(map[part]bool)
	for _, item := range strings.FieldsFunc(text, func(r rune) bool { return r == ',' }) {
		from, to, found := strings.Cut(item, "-")
		if !found {
			to = from
		}
		first, err := strconv.Atoi(from)
		if err != nil {
			return nil, err
		}
		last, err := strconv.Atoi(to)
		if err != nil {
			return nil, err
		}
		for p := first; p <= last; p++ {
			parts[part(p)] = true
		}
	}
	return parts, nil
}

func formatParts(parts map[part]bool, all part) string {
	var items []string
	for from := part(0); from < all; from++ {
		if !parts[from] {
			continue
		}
		to := from
		for parts[to+1] && to+1 < all {
			to++
		}
		if from == to {
			items = append(items, strconv.Itoa(int(from)))
		} else {
			items = append(items, fmt.Sprintf("%d-%d", from, to))
		}
		from = to
	}
	return strings.Join(items, ",")
}

// explain plays a scenario, and writes its description, the broken rules and the history.
func explain(t *testing.T, out io.Writer, s *scenario) {
	var log []history.Event
	o := play(t, s, &log)
	s.describe(out)
	for _, v := range o.violations {
		fmt.Fprintf(out, "\n%s\n", v)
	}
	if len(o.violations) == 0 {
		fmt.Fprint(out, "\nno rule is broken\n")
	}
	fmt.Fprintln(out)
	hasEvents := make(map[string]bool)
	for _, e := range log {
		hasEvents[e.Column] = true
	}
	columns := slices.DeleteFunc(s.columns(), func(c string) bool { return !hasEvents[c] })
	history.Table(out, columns, log)
}

func (s *scenario) describe(out io.Writer) {
	fmt.Fprintf(out, "%d nodes: ", len(s.nodes))
	if s.reconfigures {
		fmt.Fprintf(out, "clients move from New(%v) to NewJoint(%v, %v) to New(%v)", s.old, s.old, s.new, s.new)
		if s.noLocksInJoint {
			fmt.Fprint(out, ", but acquire no locks with NewJoint")
		}
		fmt.Fprintln(out)
	} else {
		fmt.Fprintf(out, "New(%v)\n", s.old)
	}
	for i, n := range s.nodes {
		fmt.Fprintf(out, "  node %d: clock rate %.4f", i, n.rate)
		if s.extras {
			fmt.Fprintf(out, ", clock time %v, age of the restart guard's record %v, age of the latest fencing tokens %v", n.clock, n.guardAge, n.fenceAge)
		}
		if n.age > 0 {
			fmt.Fprintf(out, ", running for %v", n.age)
		}
		if n.appendOnly {
			fmt.Fprint(out, ", append-only file")
		}
		if n.disclosure != tells {
			fmt.Fprint(out, ", no identity")
		}
		if n.disclosure == rejectsLook {
			fmt.Fprint(out, ", a proxy rejects the look")
		}
		if n.refusesPermits {
			fmt.Fprint(out, ", no wait queue for permits")
		}
		fmt.Fprintln(out)
	}
	for i := range s.clients {
		c := &s.clients[i]
		if len(c.workers) == 0 {
			continue
		}
		fmt.Fprintf(out, "  client %d: %s, expiry %v, drift %v, node timeout %v, %d tries, clock rate %.4f", i,
			driverNames[c.driver], c.expiry, c.drift, s.nodeTimeout(i), c.tries, c.rate)
		for _, option := range []struct {
			enabled bool
			name    string
		}{
			{c.timeout > 0, "the timeout is a hard limit"}, {c.setNX, "SetNXOnExtend"},
			{c.shared, "goroutines share a Mutex"}, {c.shuffle, "shuffled nodes"},
			{c.withoutQueues, "without wait queues"}, {c.noWait, "WithNoWait"},
			{c.unguarded, "WithRestartGuard(0)"}, {c.guard > 0, "restart guard"},
			{c.renews, "without WithExpiry"}, {c.dropIn, "the drop-in"}, {c.oneValue, "the drop-in's WithGenValueFunc"}} {
			if option.enabled {
				fmt.Fprint(out, ", ", option.name)
			}
		}
		if c.poolSize > 0 {
			fmt.Fprintf(out, ", pool size %d", c.poolSize)
		}
		if c.limitsRenewals {
			fmt.Fprint(out, ", which limits the renewals")
		}
		if c.fenced && s.counterTTL > 0 {
			fmt.Fprintf(out, ", token counters stay for %v", s.counterTTL)
		}
		if c.hookPause > 0 {
			fmt.Fprintf(out, ", a hook pauses the client for up to %v, one goroutine unlocks the Mutex of the other", c.hookPause)
		}
		fmt.Fprintln(out)
	}
	fmt.Fprintf(out, "%d faults\n", len(s.faults))
	for i := range s.faults {
		fmt.Fprintf(out, "  %v\n", &s.faults[i])
	}
}

var driverNames = [...]string{bounded: "bounded driver", boundedUnreported: "bounded driver that does not report it", ignoresTimeouts: "driver that ignores timeouts"}

// report looks for a smaller scenario that breaks the same rule as the scenario of the seed. It writes the events of
// the smaller scenario, and the commands that replay the two scenarios.
func report(t *testing.T, out io.Writer, seed uint64) {
	s := generate(seed)
	start := time.Now()
	drop := shrink(t, s)
	smaller := s.without(drop)
	fmt.Fprintf(out, "\nWithout %d of its %d parts, the scenario breaks the same rule (found in %v):\n\n", len(drop), s.parts, time.Since(start).Round(time.Millisecond))
	explain(t, out, smaller)
	fmt.Fprintf(out, "\nmake sim SIM_SEED=%d                # repeats the whole scenario\nmake sim SIM_SEED=%d SIM_DROP=%s    # repeats the smaller one\n", seed, seed, formatParts(drop, s.parts))
}
