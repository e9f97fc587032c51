package checkup

import (
	"cmp"
	"slices"
	"strings"

	"github.com/redlatch/redlatch/check"
	"github.com/redlatch/redlatch/internal/message"
	"github.com/redlatch/redlatch/quorum"
)

// findings examines the test results in r and returns the problems, most severe first.
func findings(r *result, s *Setup, targets []target, style message.Style) []check.Finding {
	f := finder{report: r, setup: s, targets: targets, style: style}
	for i := range r.nodes {
		n := &r.nodes[i]
		f.independence(n)
		f.ring(n)
		if n.Error != "" {
			continue
		}
		if n.Mode == "sentinel" { // all other findings would follow from this one
			f.add(check.SeverityError, n.Node, "this server is a Sentinel, which stores no locks: use a Sentinel client with the name of the master")
			continue
		}
		f.locks(n)
		f.features(n)
		f.pause(n)
		f.version(n)
		f.role(n)
		f.memory(n)
		f.persistence(n)
		f.clock(n)
	}
	f.quorum()
	f.clocks()
	f.configurations()
	f.guide()
	rank := map[check.Severity]int{check.SeverityError: 0, check.SeverityWarning: 1, check.SeverityNote: 2}
	slices.SortStableFunc(f.found, func(a, b check.Finding) int { return cmp.Compare(rank[a.Severity], rank[b.Severity]) })
	return f.found
}

type finder struct {
	report  *result
	setup   *Setup
	targets []target
	style   message.Style
	found   []check.Finding

	unprotected bool // a finding is about a loss of locks that the options do not cover
}

// add adds a finding about a node, or about the whole configuration if node is -1. If several nodes have the same
// problem, they share one finding.
func (f *finder) add(s check.Severity, node int, format string, args ...any) {
	one := check.Finding{Severity: s, Text: f.style.Sprintf(format, args...)}
	for i, other := range f.found {
		if node >= 0 && other.Severity == s && other.Text == one.Text {
			f.found[i].Nodes = append(other.Nodes, node)
			return
		}
	}
	if node >= 0 {
		one.Nodes = []int{node}
	}
	f.found = append(f.found, one)
}

// failing returns the severity to report when a node cannot vote. The result is SeverityWarning if the remaining nodes
// can still form a quorum for each lock. If they cannot, it is SeverityError.
func (f *finder) failing() check.Severity {
	for i := range f.targets {
		no, _ := lacking(f.report.nodes, func(n *nodeResult) check.Ability { return f.setup.vote(n, i) })
		if f.setup.Rule.Judge(quorum.Votes{No: no}) == quorum.Lost {
			return check.SeverityError
		}
	}
	return check.SeverityWarning
}

// independence adds a finding if n and an earlier node are the same server, or if one is a replica or a copy of the
// other.
func (f *finder) independence(n *nodeResult) {
	for i := range n.Node {
		other := &f.report.nodes[i]
		switch {
		case n.RunID != "" && n.RunID == other.RunID:
			f.add(check.SeverityError, n.Node, "this is the same server as #%d, so one server has two votes: list each server once", i)
		case n.History != "" && n.History == other.History && n.Role == "replica" && other.Role == "replica":
			f.add(check.SeverityError, n.Node, "this server and #%d are replicas of one master, which are not independent: use masters that do not replicate each other", i)
		case n.History != "" && n.History == other.History && (n.Role == "replica" || other.Role == "replica"):
			f.add(check.SeverityError, n.Node, "this server and #%d are a master and its replica, which are not independent: use masters that do not replicate each other", i)
		case n.Name != "" && n.Name == other.Name:
			f.add(check.SeverityError, n.Node, "this server has the same name as #%d, %s, because one is a copy of the other: delete the key {redlatch}:node on one of them", i, n.Name)
		}
	}
}

// ring adds a finding if the client of n moves names between servers.
func (f *finder) ring(n *nodeResult) {
	switch {
	case n.homes:
		f.add(check.SeverityNote, n.Node, "the client is a redis.Ring, and this report covers one of its servers: while a server is down, the calls for its names fail; all clients need the same Addrs, and neither the restart guard nor the start delay works")
	case n.rehashes:
		f.unprotected = true
		f.add(check.SeverityError, n.Node, "the client moves names to another server when a server fails or returns: a lock can then have two holders, and neither the restart guard nor the start delay works; %s", message.Constant(onePoolEach))
	}
}

// locks is a step of the check that adds a finding for each lock that this client cannot use, or can use only without a
// wait queue, fencing tokens or the restart guard.
func (f *finder) locks(n *nodeResult) {
	for i, t := range f.targets {
		has := n.targets[i]
		advice, permanent := remedy(has.lock.Why)
		switch {
		case has.lock.State == check.AbilityNo && n.Role == "replica" && n.Mode != "cluster": // f.role reports replicas
		case has.lock.State == check.AbilityNo:
			s := f.failing()
			if permanent {
				s = check.SeverityError
			}
			f.add(s, n.Node, "clients cannot use %s: %s%v", t, has.lock.Why, advice)
		case has.lock.State == check.AbilityYes && n.moved:
			advice, _ := remedy("MOVED ")
			f.add(check.SeverityWarning, n.Node, "clients can use %s only until the Redis Cluster moves it to another server%v", t, advice)
		case has.lock.Why != "":
			f.add(check.SeverityWarning, n.Node, "it is not known whether clients can use %s: %s", t, has.lock.Why)
		}
		if has.queue.Why != "" {
			advice, _ := remedy(has.queue.Why)
			f.add(check.SeverityNote, n.Node, "the server keeps no wait queue for %s: %s; waiting clients poll, and acquire the lock in no particular order%v", t, has.queue.Why, advice)
		}
		if has.fences.Why != "" {
			s, then := check.SeverityNote, message.Constant("the lock cannot use WithFence here")
			advice, _ := remedy(has.fences.Why)
			if f.setup.Fence {
				advice, _ = withFence.remedy(has.fences.Why)
				s, then = f.failing(), "with WithFence, this server counts as failed"
			}
			f.add(s, n.Node, "the server issues no fencing tokens for %s: %s; %s%v", t, has.fences.Why, then, advice)
		}
		if has.untagged && f.setup.Guard > 0 {
			advice, _ := withGuard.remedy(needsTag)
			f.add(f.failing(), n.Node, "the restart guard does not work for %s: %s%v", t, needsTag, advice)
		}
	}
}

// features is a step of the check that adds a finding for each server-wide feature, such as notifications, that n does
// not support.
func (f *finder) features(n *nodeResult) {
	if n.Notifications.State == check.AbilityNo {
		advice, _ := remedy(n.Notifications.Why)
		f.add(check.SeverityNote, n.Node, "the server cannot notify waiting clients: %s; they poll instead%v", n.Notifications.Why, advice)
	}
	if n.Registrations.State == check.AbilityNo && !n.moved { // a cluster client may be able to read the registrations
		advice, _ := remedy(n.Registrations.Why)
		f.add(check.SeverityNote, n.Node, "this report does not list the configurations of other clients on this server: %s%v", n.Registrations.Why, advice)
	}
	switch guard := n.guard; {
	case guard.State == check.AbilityYes && guard.Why != "":
		f.add(f.failing(), n.Node, "the server grants no locks yet: %s", guard.Why)
	case guard.State == check.AbilityNo && f.setup.Guard > 0:
		advice, _ := withGuard.remedy(guard.Why)
		f.add(f.failing(), n.Node, "the restart guard does not work: %s; a lock that uses WithRestartGuard counts this server as failed%v", guard.Why, advice)
	case guard.State == check.AbilityNo && !n.rehashes && f.setup.StartDelay == 0: // f.ring reports such a client
		advice, _ := remedy(guard.Why)
		f.add(check.SeverityNote, n.Node, "the restart guard does not work: %s; locks can use WithStartDelay instead%v", guard.Why, advice)
	}
}

// quorum is a step of the check that adds a finding to the report for each unresponsive node. It also adds one if the
// number of nodes is even, because 2n nodes tolerate no more failures than 2n-1.
func (f *finder) quorum() {
	for i, n := range f.report.nodes {
		if n.Error == "" {
			continue
		}
		s, does := f.failing(), "does not answer"
		advice, permanent := n.remedy()
		if permanent {
			s, does = check.SeverityError, "refuses this client"
		}
		f.add(s, i, "the server %s: %s%v", does, n.Error, advice)
		if !permanent && len(f.report.nodes) > 1 { // a client registers only after it has learned the names of all its nodes
			f.add(check.SeverityWarning, i, "the check cannot see clients that started while this server was down: verify which lists of servers are deployed")
		}
	}
	if nodes := len(f.report.nodes); nodes%2 == 0 && f.setup.Rule.Plain() {
		f.add(check.SeverityNote, -1, "%d servers tolerate no more failures than %d: add one, or remove one", nodes, nodes-1)
	}
}

// configurations is a step of the check that adds a finding if other clients' configurations conflict, or might
// conflict, with the checked one.
func (f *finder) configurations() {
	for _, c := range f.report.Others {
		switch c.Is {
		case check.RelationConflicting:
			f.add(check.SeverityError, -1, "clients use %s, registered on #%d, which conflicts with %s: both can hold the same lock at the same time; other services in the same database count too, whatever their prefix; follow the steps in https://github.com/redlatch/redlatch/blob/main/docs/redlock.md", c.Text, c.Nodes[0], f.report.Configuration)
		case check.RelationUnknown:
			if strings.HasPrefix(c.Text, `"`) {
				f.add(check.SeverityNote, -1, "this version cannot read the configuration %s, registered on #%d: check with the version that its clients use", c.Text, c.Nodes[0])
				continue
			}
			f.add(check.SeverityNote, -1, "clients use %s, registered on #%d, which might conflict with %s: the check cannot recognize a server in that list if the server is down, new or recently emptied; make sure that those clients use the same servers, or follow the steps in https://github.com/redlatch/redlatch/blob/main/docs/redlock.md", c.Text, c.Nodes[0], f.report.Configuration)
		}
	}
}
