package move

import (
	"fmt"
	"slices"
	"strings"

	"github.com/redlatch/redlatch/check"
	"github.com/redlatch/redlatch/quorum"
)

// hiddenName stands for the name of a previous server that has not reported its name. No real name contains a space.
const hiddenName = " hidden"

const safeSteps = "add or remove one server in each rollout; to replace c in a,b,c by d, first roll out a,b,c,d, or a,b if c is dead: " +
	"see https://github.com/redlatch/redlatch/blob/main/docs/redlock.md#replacing-a-server"

// judgeClients decides about the lists of servers that the report on the new servers has left open. A list that might
// conflict becomes an error. Without a move it is only a note, because programs must start while a server is down.
func (r Result) judgeClients(report *check.Report) {
	for _, list := range report.Others {
		if list.Is != check.RelationUnknown || r.excludes(list.Text) {
			continue
		}
		subject := fmt.Sprintf("%s, registered on #%d", list.Text, list.Nodes[0])
		report.Findings = slices.DeleteFunc(report.Findings, func(f check.Finding) bool {
			return f.Severity == check.SeverityNote && strings.HasPrefix(f.Text, "clients use "+subject)
		})
		report.Findings = append(report.Findings, check.Finding{
			Severity: check.SeverityError,
			Text:     fmt.Sprintf("clients use %s, which might conflict with %s, so that both hold the same lock: %s", subject, report.Configuration, safeSteps),
		})
	}
}

// excludes reports whether the clients of a list exclude those of the new servers. The list has the form of
// [check.Configuration.Text].
//
// A server that is down cannot tell its name. If the list has exactly one unknown name for each such previous server, excludes
// takes these names for those servers, because the user has said that clients used them.
func (r Result) excludes(list string) bool {
	nodes, hidden := r.nodes()
	unknown := 0
	rule, ok := quorum.Parse(list, func(name string) (int, bool) {
		if _, known := nodes[name]; !known {
			if unknown == len(hidden) {
				return 0, false
			}
			nodes[name] = hidden[unknown]
			unknown++
		}
		return nodes[name], nodes[name] < quorum.MaxNodes
	})
	return ok && unknown == len(hidden) && quorum.Exclude(r.next.Rule(), rule)
}

// nodes numbers the new servers, and then the servers that only the previous list has. It returns the number for each known
// name, and the numbers of the previous servers with a hidden name.
func (r Result) nodes() (byName map[string]int, hidden []int) {
	byName = make(map[string]int)
	for node := range r.next.Servers {
		byName[fmt.Sprint("#", node)] = node
	}
	for i, name := range r.serverNames {
		node := slices.Index(r.next.Servers, r.previous.Servers[i])
		if node < 0 {
			node = len(r.next.Servers) + i
		}
		if name == hiddenName {
			hidden = append(hidden, node)
		} else {
			byName[name] = node
		}
	}
	return byName, hidden
}
