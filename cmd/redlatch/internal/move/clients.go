package move

import (
	"fmt"
	"slices"
	"strings"

	"github.com/redlatch/redlatch/check"
	"github.com/redlatch/redlatch/internal/display"
	"github.com/redlatch/redlatch/internal/survey/registry"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/quorum"
)

// hiddenName stands for the name of a previous server that has not reported its name. No real name contains a space.
const hiddenName = " hidden"

const safeSteps = "add or remove one server in each rollout; to replace c in a,b,c by d, first roll out a,b,c,d, or a,b if c is dead; " +
	"a list stays registered for three minutes after its last client has exited; see https://github.com/redlatch/redlatch/blob/main/docs/redlock.md#replacing-a-server"

// A clientList is a list of servers that clients have registered.
type clientList struct {
	text   string // see check.Configuration.Text
	server string // one of the servers on which it is registered
}

// judgeClients decides about the lists that the report on the new servers has left open. A list that might conflict becomes
// an error. Without a move it is only a note, because programs must start while a server is down.
func (r Result) judgeClients(report *check.Report) {
	add := func(severity check.Severity, text string) {
		report.Findings = append(report.Findings, check.Finding{Severity: severity, Text: text})
	}
	if !slices.ContainsFunc(report.Nodes, func(n check.NodeReport) bool { return n.Registrations.State == check.AbilityYes }) {
		add(check.SeverityWarning, "the check cannot read which servers the clients use: verify that no client with a conflicting list runs")
	}
	nodes := r.numberNodes(report)
	for _, list := range r.openLists(report) {
		subject := fmt.Sprintf("clients use %s, registered on %s, which ", list.text, list.server)
		report.Findings = slices.DeleteFunc(report.Findings, func(f check.Finding) bool { return strings.HasPrefix(f.Text, subject) })
		if nodes.exclude(r.next.Rule(), list.text) {
			add(check.SeverityNote, subject+"does not conflict if its unknown names are those of the servers that are down, as the check assumes")
		} else {
			add(check.SeverityError, subject+"might conflict with "+report.Configuration+", so that both hold the same lock: "+safeSteps)
		}
	}
}

// openLists returns the lists that the report could not judge, and those that only previous servers have, unless they are
// compatible.
func (r Result) openLists(report *check.Report) (open []clientList) {
	seen := make(map[string]bool)
	for _, other := range report.Others {
		seen[other.Text] = true
		if other.Is == check.RelationUnknown {
			open = append(open, clientList{other.Text, fmt.Sprint("#", other.Nodes[0])})
		}
	}
	named := make([]pool.Registrations, len(report.Nodes))
	for i, n := range report.Nodes {
		named[i].Name = n.Name
	}
	directory := registry.NewDirectory(r.next.Rule(), make([][]string, len(named)), named)
	for i, registered := range r.registered {
		for _, list := range registered.Configurations {
			text := directory.Text(list)
			if !seen[text] && directory.Compare(list) != registry.Compatible {
				open = append(open, clientList{text, display.Text(r.previous.Servers[i].Name)})
			}
			seen[text] = true
		}
	}
	return open
}

// A numbering gives the new servers their node numbers, and further numbers to the servers that only the previous list has.
type numbering struct {
	byName    map[string]int // a new server has a name such as "#0"
	hiddenOld []int          // the previous servers that have not reported their names
	hiddenNew []int          // the other servers that are down
}

func (r Result) numberNodes(report *check.Report) numbering {
	n := numbering{byName: make(map[string]int)}
	for node, server := range r.next.Servers {
		n.byName[fmt.Sprint("#", node)] = node
		if report.Nodes[node].Error != "" && !slices.Contains(r.previous.Servers, server) {
			n.hiddenNew = append(n.hiddenNew, node)
		}
	}
	for i, registered := range r.registered {
		node := slices.Index(r.next.Servers, r.previous.Servers[i])
		if node < 0 {
			node = len(r.next.Servers) + i
		}
		if registered.Name == hiddenName {
			n.hiddenOld = append(n.hiddenOld, node)
		} else {
			n.byName[registered.Name] = node
		}
	}
	return n
}

// exclude reports whether the clients of a list exclude those of the rule next.
//
// A server that is down cannot tell its name. If the list has exactly one unknown name for each such server, exclude takes
// these names for those servers.
func (n numbering) exclude(next quorum.Rule, list string) bool {
	hidden := slices.Concat(n.hiddenOld, n.hiddenNew)
	var unknown []string
	rule, ok := quorum.Parse(list, func(name string) (int, bool) {
		if node, known := n.byName[name]; known {
			return node, node < quorum.MaxNodes
		}
		if !slices.Contains(unknown, name) {
			unknown = append(unknown, name)
		}
		if len(unknown) > len(hidden) {
			return 0, false
		}
		node := hidden[slices.Index(unknown, name)]
		return node, node < quorum.MaxNodes
	})
	switch {
	case !ok, len(unknown) != len(hidden):
		return false
	case len(n.hiddenNew) > 0 && rule == next: // clients cannot use the new list yet, so this is more likely a swap
		return false
	}
	return quorum.Exclude(next, rule)
}
