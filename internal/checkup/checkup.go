// Package checkup implements Locker.Check. It tests each node, and derives the findings of the [check.Report].
package checkup

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/redlatch/redlatch/check"
	"github.com/redlatch/redlatch/internal/message"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/survey"
	"github.com/redlatch/redlatch/internal/survey/registry"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/quorum"
)

// A Setup describes the locks to check, and their nodes.
type Setup struct {
	Locks []string // the names and prefixes that were passed to Locker.Check

	Pools []pool.Pool
	Rule  quorum.Rule
	Names [][]string // for each node, the names under which it can appear in the configurations of clients

	Expiry      time.Duration
	MinHold     time.Duration // the duration of WithMinHold, or 0
	NodeTimeout time.Duration // how long to wait for each answer of a node
	Patience    time.Duration // replaces a shorter NodeTimeout until a quorum of the nodes has answered all tests
	Guard       time.Duration // the duration of the restart guard; 0 if the locks do not use the guard
	StartDelay  time.Duration // the duration of WithStartDelay, or 0
	Pause       time.Duration // the duration of the default pause; 0 if an option replaces it or turns it off
	Fence       bool          // whether the locks use fencing tokens

	Go func(task func()) // runs a task in a goroutine; the task can still be running when Run returns

	// Guarded is called before Run returns if the restart guard works for at least one lock on one node. It may be nil.
	Guarded func()
}

// timeout returns the longest time to wait for an answer.
func (s *Setup) timeout() time.Duration { return max(s.NodeTimeout, s.Patience) }

// heedsMemory reports whether a server that is about to evict locks refuses them. A start delay covers an eviction.
func (s *Setup) heedsMemory() bool { return s.StartDelay == 0 && (s.Pause > 0 || s.Guard > 0) }

// Run checks all nodes at the same time. It returns when each node has answered or timed out, or when ctx has ended.
func Run(ctx context.Context, s Setup) check.Report {
	targets, style := targets(s.Locks), message.StyleOf(ctx)
	quorate := make(chan struct{})
	reached := sync.OnceFunc(func() { close(quorate) })
	test := func(_ context.Context, i int) (*checker, error) {
		c := &checker{setup: &s, targets: targets, pool: s.Pools[i], ctx: ctx, style: style, quorate: quorate, report: nodeResult{Node: i}}
		c.run()
		return c, nil
	}
	r := result{Configuration: s.Rule.String(), nodes: make([]nodeResult, len(s.Pools))}
	r.Nodes = make([]check.NodeReport, len(s.Pools))
	registered := make([]protocol.Registrations, len(s.Pools))
	var votes quorum.Votes
	// The report needs every checker. A checker returns when ctx ends, even if its driver does not: see inTime.
	for i, reply := range survey.Each(context.Background(), quorum.First(len(s.Pools)), s.Go, test) {
		c := reply.Value
		r.nodes[i], registered[i] = c.report, c.registered
		r.Nodes[i] = c.report.NodeReport
		votes.Cast(i, c.report.Error == "" && !c.unresponsive)
		if s.Rule.Judge(votes) == quorum.Won {
			reached()
		}
	}
	r.Others = others(registry.NewDirectory(s.Rule, s.Names, registered), registered, r.Configuration)
	r.Findings = findings(&r, &s, targets, style)
	r.Conclusion = conclusion(&r, &s, targets)
	r.Misconfigured = s.misconfigured(r.nodes, targets)
	if s.Guarded != nil && slices.ContainsFunc(r.nodes, func(n nodeResult) bool { return n.guard.State == check.AbilityYes }) {
		s.Guarded()
	}
	return r.Report
}

// Misconfigured returns the report for a configuration that is invalid because of err.
func Misconfigured(err error) check.Report {
	text := strings.TrimPrefix(err.Error(), "redlatch: ")
	return check.Report{
		Findings:      []check.Finding{{Severity: check.SeverityError, Text: text}},
		Conclusion:    "Clients cannot acquire locks: " + text + ".",
		Misconfigured: true,
	}
}

// others returns the configurations that clients have stored on the nodes. The last argument is the configuration being
// checked.
func others(directory *registry.Directory, registered []protocol.Registrations, own string) []check.Configuration {
	relations := map[registry.Compatibility]check.Relation{
		registry.Unreadable:  check.RelationUnknown,
		registry.Unknown:     check.RelationUnknown,
		registry.Compatible:  check.RelationCompatible,
		registry.Conflicting: check.RelationConflicting,
	}
	var all []check.Configuration
	index := make(map[string]int) // maps a configuration's text to its index in the result
	for node, r := range registered {
		for _, registration := range r.Configurations {
			text := directory.Text(registration)
			i, known := index[text]
			if !known {
				i = len(all)
				index[text] = i
				is := relations[directory.Compare(registration)]
				if text == own {
					is = check.RelationSame
				}
				all = append(all, check.Configuration{Text: text, Is: is})
			}
			// If a node has changed its name, the same configuration can be stored under both names. Avoid adding this
			// node to the list twice.
			if nodes := all[i].Nodes; len(nodes) == 0 || nodes[len(nodes)-1] != node {
				all[i].Nodes = append(nodes, node)
			}
		}
	}
	return all
}
