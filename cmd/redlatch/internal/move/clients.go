package move

import (
	"fmt"
	"slices"
	"strings"

	"github.com/redlatch/redlatch/check"
	"github.com/redlatch/redlatch/internal/display"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/survey/registry"
	"github.com/redlatch/redlatch/quorum"
)

// hiddenName stands for the name of a previous server that has not reported its name. No real name contains a space.
const hiddenName = " hidden"

const safeSteps = "add or remove one server in each rollout, or use a joint list; to replace c in a,b,c by d, first roll out a,b,c,d, or a,b if c is dead; " +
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
	if !slices.ContainsFunc(r.registered, func(server protocol.Registrations) bool { return server.Name != hiddenName }) {
		add(check.SeverityWarning, "the check cannot read which servers the clients use: verify that no client with a conflicting list runs")
	}
	remedy := safeSteps
	if slices.ContainsFunc(report.Nodes, func(n check.NodeReport) bool { return n.Error != "" }) {
		remedy = "start the servers that are down, so that the check can recognize them, or " + safeSteps
	}
	for _, list := range r.openLists(report) {
		subject := fmt.Sprintf("clients use %s, registered on %s, which ", list.text, list.server)
		report.Findings = slices.DeleteFunc(report.Findings, func(f check.Finding) bool { return strings.HasPrefix(f.Text, subject) })
		if r.excludes(list.text) {
			add(check.SeverityNote, subject+"does not conflict if its unknown names are those of the previous servers that are down, as the check assumes")
		} else {
			add(check.SeverityError, subject+"might conflict with "+report.Configuration+", so that both hold the same lock: "+remedy)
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
	named := make([]protocol.Registrations, len(report.Nodes))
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

// excludes reports whether the clients of a list exclude those of the new servers.
//
// A server that is down cannot tell its name. If the list has exactly one unknown name for each such previous server, excludes
// takes these names for those servers, because the user has said that clients used them.
func (r Result) excludes(list string) bool {
	nodes, hidden := r.nodes()
	rule, ok := quorum.Parse(list, func(name string) (int, bool) {
		if _, known := nodes[name]; !known && len(hidden) > 0 {
			nodes[name], hidden = hidden[0], hidden[1:]
		}
		node, known := nodes[name]
		return node, known && node < quorum.MaxNodes
	})
	return ok && len(hidden) == 0 && quorum.Exclude(r.next.Rule(), rule)
}

// nodes numbers the new servers, and then the servers that only the previous list has. It returns the number for each known
// name, and the numbers of the previous servers with a hidden name. A new server has a name such as "#0".
func (r Result) nodes() (byName map[string]int, hidden []int) {
	byName = make(map[string]int)
	for node := range r.next.Servers {
		byName[fmt.Sprint("#", node)] = node
	}
	for i, registered := range r.registered {
		node := slices.Index(r.next.Servers, r.previous.Servers[i])
		if node < 0 {
			node = len(r.next.Servers) + i
		}
		if registered.Name == hiddenName {
			hidden = append(hidden, node)
		} else {
			byName[registered.Name] = node
		}
	}
	return byName, hidden
}
