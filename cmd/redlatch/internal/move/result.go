package move

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redlatch/redlatch/check"
	"github.com/redlatch/redlatch/cmd/redlatch/internal/servers"
	"github.com/redlatch/redlatch/cmd/redlatch/internal/status"
	"github.com/redlatch/redlatch/cmd/redlatch/internal/wording"
	"github.com/redlatch/redlatch/internal/display"
	"github.com/redlatch/redlatch/internal/protocol"
)

// A Result is the outcome of [Check]. It contains no value of a key.
type Result struct {
	previous, next *side
	names          []string      // the arguments of Check
	locks          []exposedLock // the lock that expires last comes first
	endless        []string      // the keys without an expiry
	hiddenPermits  []string      // the names whose permits the user may not read
	unmatched      []string      // the names that select no key on the previous servers
	onlyNamed      bool          // a previous server has refused the search for the other locks of redlatch

	registered []protocol.Registrations // for each previous server
}

// An exposedLock is a lock with an exposed holder.
type exposedLock struct {
	name string
	left time.Duration
}

// AddTo adds the findings and the conclusion of r to the report on the new servers.
func (r Result) AddTo(report *check.Report) {
	order := []check.Severity{check.SeverityError, check.SeverityWarning, check.SeverityNote}
	r.judgeClients(report)
	report.Findings = append(report.Findings, r.findings()...)
	slices.SortStableFunc(report.Findings, func(a, b check.Finding) int {
		return cmp.Compare(slices.Index(order, a.Severity), slices.Index(order, b.Severity))
	})
	report.Conclusion += " " + r.conclusion(report)
}

func (r Result) findings() (found []check.Finding) {
	add := func(severity check.Severity, text string) {
		found = append(found, check.Finding{Severity: severity, Text: text})
	}
	addFailures := func(s *side, which, assumption string) {
		switch failures := s.ErrorTexts(s.failures()); {
		case !s.hasQuorum():
			add(check.SeverityError, "cannot read the locks on the "+which+" servers: "+failures)
		case failures != "":
			add(check.SeverityWarning, "cannot read a "+which+" server, so the check assumes that it has "+assumption+": "+failures)
		}
	}
	addFailures(r.previous, "previous", "the key of each lock")
	addFailures(r.next, "new", "no keys")
	if r.removesFailedServer() { // the report on the new servers has this warning for its own servers
		add(check.SeverityWarning, "the check cannot see clients that started while a previous server was down: verify which lists of servers are deployed")
	}
	if r.scansCluster() {
		add(check.SeverityNote, "a prefix can miss the locks in a slot that the Redis Cluster is moving: move no slots during this check, or pass exact names")
	}
	for _, l := range r.locks {
		const format = "the lock %s is held on the previous servers for another %s, but a client of the new servers could acquire it earlier"
		add(check.SeverityError, fmt.Sprintf(format, display.Quoted(l.name), roundedUp(l.left)))
	}
	if len(r.hiddenPermits) > 0 {
		add(check.SeverityWarning, "this user may not read the permits of "+listOf(r.hiddenPermits)+
			" on the previous servers: if other users hold permits, run the check as one of them")
	}
	if r.onlyNamed {
		add(check.SeverityWarning, "this user cannot search all keys of the previous servers, so a mistyped or forgotten name can go unnoticed: "+
			"check the names, or use a user with the permission +scan and the right to all keys")
	}
	if len(r.endless) > 0 {
		add(check.SeverityNote, "these keys on the previous servers never expire, so they do not count as locks: "+listOf(r.endless))
	}
	if len(r.unmatched) > 0 && r.previous.hasQuorum() {
		add(check.SeverityNote, "no lock on the previous servers matches "+listOf(r.unmatched)+
			": if you expected one, check the spelling, and end a prefix with *")
	}
	for _, name := range r.names {
		if status.IsPattern(strings.TrimSuffix(name, "*")) {
			add(check.SeverityNote, "the characters ? and [ in "+display.Quoted(name)+" stand for themselves: only a final * is a wildcard")
		}
	}
	return found
}

// removesFailedServer reports whether a previous server has failed, and is not among the new ones.
func (r Result) removesFailedServer() bool {
	for i, err := range r.previous.failures() {
		if err != nil && !slices.Contains(r.next.Servers, r.previous.Servers[i]) {
			return true
		}
	}
	return false
}

// scansCluster reports whether Check has searched a Redis Cluster for a prefix.
func (r Result) scansCluster() bool {
	isPrefix := func(name string) bool { return strings.HasSuffix(name, "*") }
	return slices.ContainsFunc(r.names, isPrefix) && slices.ContainsFunc(r.previous.Servers, (*servers.Server).IsCluster)
}

func (r Result) conclusion(report *check.Report) string {
	switch {
	case !r.complete():
		return "Do not finish the move yet: the check could not read the locks."
	case len(r.locks) > 0:
		return "Do not finish the move yet: wait " + roundedUp(r.wait()) + ", or until the listed locks are released, and check again."
	case report.Err() != nil:
		return "Do not finish the move yet: there is no lock to wait for, but the report has other errors."
	case !r.next.Rule().Plain():
		return "The checked locks exclude clients with --from and --to. Before the last step, check again with --redis."
	}
	return "The checked locks on the previous servers do not prevent the move."
}

// complete reports whether enough servers have answered.
func (r Result) complete() bool { return r.previous.hasQuorum() && r.next.hasQuorum() }

// wait returns the time until all locks of r have expired, unless they are renewed.
func (r Result) wait() time.Duration {
	if len(r.locks) == 0 {
		return 0
	}
	return r.locks[0].left
}

// roundedUp formats a time to wait in whole seconds.
func roundedUp(d time.Duration) string {
	return wording.Duration(max(d, (d + time.Second - 1).Truncate(time.Second))) // the sum can overflow
}

// maxListed is the number of names that listOf shows.
const maxListed = 10

// listOf returns the first names, and the number of the others.
func listOf(names []string) string {
	var quoted []string
	for _, name := range names[:min(len(names), maxListed)] {
		quoted = append(quoted, display.Quoted(name))
	}
	text := strings.Join(quoted, ", ")
	if more := len(names) - maxListed; more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}
