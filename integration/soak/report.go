package soak

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch/integration/lab/sim/history"
	"github.com/redlatch/redlatch/integration/servers"
)

// The constant faults is the name of the column that shows the faults of nodes and clients.
const faults = "faults"

// conclude checks the history of the round. Its error describes all violations.
func (l *log) conclude() (Stats, error) {
	l.mu.Lock()
	calls := slices.Clone(l.calls)
	l.mu.Unlock()
	v := Check(calls, checkTimeout)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stats.AfterExpiry = lockedAfterExpiry(calls)
	l.stats.Verdicts[string(v.Order)]++
	var wrong []string
	for _, violation := range l.violations {
		wrong = append(wrong, "- "+violation)
	}
	if err := v.Err(); err != nil {
		wrong = append(wrong, err.Error(), l.show(v))
	}
	if v.Order == porcupine.Illegal {
		wrong = append(wrong, v.visualize())
	}
	if len(wrong) == 0 {
		return l.stats, nil
	}
	return l.stats, errors.New(strings.Join(wrong, "\n"))
}

// lockedAfterExpiry counts how often a client acquired a lock that the previous holder had not released.
func lockedAfterExpiry(calls []history.Call) int {
	byEnd := slices.Clone(calls)
	slices.SortStableFunc(byEnd, func(a, b history.Call) int { return int(a.End - b.End) })
	unlocked := make(map[string]bool) // by value
	for _, c := range byEnd {
		if c.Op == history.Unlock && c.OK {
			unlocked[c.Value] = true
		}
	}
	n := 0
	last := make(map[string]string) // the value of the last holder of each lock
	for _, c := range byEnd {
		if c.Op == history.Lock && c.OK {
			if previous, found := last[c.Name]; found && !unlocked[previous] {
				n++
			}
			last[c.Name] = c.Value
		}
	}
	return n
}

// show returns a table of the events around the first violation in v.
func (l *log) show(v Verdict) string {
	if len(v.Overlaps) > 0 {
		o := v.Overlaps[0]
		return l.table(o.First.Name, o.First.From, min(o.First.To, o.Second.To))
	}
	if op, found := v.unplaced(); found {
		s, longest := op.Input.(step), l.stats.Pace.of(longestExpiry)
		return fmt.Sprintf("this call cannot be part of any order: %s %s\n", s.call, shortValue(s.value)) +
			l.table(s.name, time.Duration(op.Call), min(time.Duration(op.Return), time.Duration(op.Call)+longest)+longest/2)
	}
	return ""
}

// table returns a table that lists the calls on the named lock and the injected faults. The table starts one second
// before the given period and ends 100 ms after it. It omits attempts that did not acquire the lock.
func (l *log) table(name string, from, to time.Duration) string {
	from, to = from-time.Second, to+100*time.Millisecond
	var events []history.Event
	var clients []string
	add := func(at time.Duration, column, format string, args ...any) {
		if at < from || at > to {
			return
		}
		events = append(events, history.Event{At: at, Column: column, Text: fmt.Sprintf(format, args...)})
		if column != faults && !slices.Contains(clients, column) {
			clients = append(clients, column)
		}
	}
	for _, c := range l.calls {
		if c.Name != name || c.Op == history.Lock && !c.OK {
			continue
		}
		value := shortValue(c.Value)
		add(c.Start, c.Client, "%s…", c.Op)
		switch {
		case !c.OK:
			add(c.End, c.Client, "%s %s: %s", c.Op, value, truncate(strings.TrimPrefix(c.Err, "redlatch: "), 30))
		case c.Until > 0:
			add(c.End, c.Client, "%s %s until %v", c.Op, value, c.Until.Round(time.Microsecond))
		default:
			add(c.End, c.Client, "%s %s", c.Op, value)
		}
	}
	for _, e := range l.events {
		add(e.At, faults, "%s", e.Text)
	}
	slices.Sort(clients)
	var b strings.Builder
	fmt.Fprintf(&b, "the lock %q:\n", name)
	history.Table(&b, append(clients, faults), events)
	return b.String()
}

// visualize writes a visualization of the calls to a temporary file and returns the name of the file. The visualization
// also shows the longest valid order of calls that porcupine has found.
func (v Verdict) visualize() string {
	file, err := os.CreateTemp("", "redlatch-soak-*.html")
	if err != nil {
		return err.Error()
	}
	defer file.Close()
	if err := porcupine.Visualize(model, v.info, file); err != nil {
		return err.Error()
	}
	return "visualization: " + file.Name()
}

// describeKeys describes the keys on the nodes.
func describeKeys(nodes []*servers.Server) string {
	var all []string
	for i, s := range nodes {
		names, err := redis.Strings(s.Do("KEYS", "*"))
		if err != nil {
			all = append(all, fmt.Sprintf("node #%d: %v", i, err))
		}
		for _, name := range names {
			value, _ := redis.String(s.Do("GET", name))
			ttl, _ := redis.Int(s.Do("PTTL", name))
			waiters, _ := redis.Strings(s.Do("ZRANGE", name, 0, -1))
			all = append(all, fmt.Sprintf("node #%d: the key %q has the value %q%q, and expires in %d ms", i, name, value, waiters, ttl))
		}
	}
	return strings.Join(all, "; ")
}

// fieldOf returns the rest of the line that begins with name, or "" if text has no such line.
func fieldOf(text, name string) string {
	for l := range strings.Lines(text) {
		if value, found := strings.CutPrefix(l, name); found {
			return strings.TrimSpace(value)
		}
	}
	return ""
}

// String returns the statistics as a table.
func (s Stats) String() string {
	var b strings.Builder
	row := func(what string, value any) { fmt.Fprintf(&b, "  %-28s %v\n", what, value) }
	row("rounds", s.Rounds)
	row("calls", s.Calls)
	row("locks acquired", s.Locks)
	row("extensions", s.Extensions)
	row("calls failed", s.Failed)
	row("locked after expiry", s.AfterExpiry)
	row("slowest pace", s.Pace)
	row("longest call", fmt.Sprintf("%v (%s)", s.Longest.Round(time.Millisecond), s.LongestCall))
	row("linearizable", counts(s.Verdicts))
	for _, kind := range sorted(s.Faults) {
		row("fault: "+kind, s.Faults[kind])
	}
	return b.String()
}

// Line returns the most important statistics in one line.
func (s Stats) Line() string {
	return fmt.Sprintf("%d calls, %d locks, faults: %s", s.Calls, s.Locks, counts(s.Faults))
}

func counts(m map[string]int) string {
	var all []string
	for _, key := range sorted(m) {
		all = append(all, fmt.Sprintf("%s %d", key, m[key]))
	}
	return strings.Join(all, ", ")
}

func sorted(m map[string]int) []string { return slices.Sorted(maps.Keys(m)) }
