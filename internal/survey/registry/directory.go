package registry

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/redlatch/redlatch/internal/display"
	"github.com/redlatch/redlatch/internal/message"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/quorum"
)

// A Compatibility tells whether locks remain mutually exclusive between our client and a client with another
// configuration.
type Compatibility uint8

const (
	Unreadable  Compatibility = iota // the text is not a configuration that this version can read
	Unknown                          // the configuration has unknown node names, which might be former names of our nodes
	Compatible                       // clients with the two configurations cannot hold the same lock at the same time
	Conflicting                      // clients with the two configurations can hold the same lock at the same time
)

// Names returns a list of names for each node. The first name in each list is the current one, and the others are
// earlier names.
func (r *Registry) Names() [][]string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.names) // a shallow copy is enough, because the inner slices are never modified
}

// Duplicate returns another node that has the same current name as the given node. The two nodes then lead to one
// server, or one server has a copy of the other's data. The names are unknown before the first [Registry.Register].
func (r *Registry) Duplicate(node int) (other int, found bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	own := r.names[node]
	if len(own) == 0 {
		return 0, false
	}
	for i, names := range r.names {
		if i != node && len(names) > 0 && names[0] == own[0] {
			return i, true
		}
	}
	return 0, false
}

// recordNames records the nodes' current names.
func (r *Registry) recordNames(registered []protocol.Registrations) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i, node := range registered {
		r.names[i] = withName(r.names[i], node.Name)
	}
}

// withName moves or adds name to the front of names, and returns the result. If name is empty, it returns names
// unchanged.
func withName(names []string, name string) []string {
	if name == "" || len(names) > 0 && names[0] == name {
		return names
	}
	names = slices.DeleteFunc(slices.Clone(names), func(n string) bool { return n == name })
	return append([]string{name}, names[:min(len(names), maxNames-1)]...)
}

// A Directory maps node names to the indices of our nodes. It is used to compare the configurations of other clients
// with our own.
type Directory struct {
	rule   quorum.Rule
	nodes  int
	byName map[string]int // current and earlier names
	unsure quorum.Set     // nodes that may have had a name that we do not know
}

// NewDirectory returns the Directory of a client with the given quorum rule. For node i, names[i] lists the known
// names, and registered[i] is the node's latest answer.
func NewDirectory(rule quorum.Rule, names [][]string, registered []protocol.Registrations) *Directory {
	d := &Directory{rule: rule, nodes: len(names), byName: make(map[string]int)}
	for i, known := range names {
		now := registered[i]
		for _, name := range withName(known, now.Name) {
			d.byName[name] = i
		}
		// Assume that we know every name that other clients use for this node in two cases: we have seen its name
		// change, or it did not answer this time but we remember its name.
		wellKnown := len(known) > 1 || len(known) == 1 && now.Name == ""
		// If the node's name is new, registrations might still contain a previous name that we never saw. They can do
		// so for interval+ttl: other clients need up to one interval to learn the new name, and their old registrations
		// then expire within ttl.
		if !wellKnown && (now.Name == "" || now.Age < ttl+interval) {
			d.unsure = d.unsure.With(i)
		}
	}
	return d
}

// Compare tells whether the configuration in text is compatible with our own.
func (d *Directory) Compare(text string) Compatibility {
	rule, labels, ok := d.parse(text)
	var named quorum.Set // our nodes that the other configuration contains
	for i := range d.nodes {
		if labels[i] != "" {
			named = named.With(i)
		}
	}
	switch {
	case !ok:
		return Unreadable
	case quorum.Exclude(d.rule, rule):
		return Compatible
	case len(labels) > d.nodes && d.unsure&^named != 0: // an unknown name may belong to a node in d.unsure
		return Unknown
	}
	return Conflicting
}

// Text returns a readable form of a registered configuration. It replaces the names of our nodes by their indices, and
// keeps the names of other nodes: "majority(#0,#1,name)". If text is not a configuration, the result is the quoted
// text.
func (d *Directory) Text(text string) string { return d.word(message.Style{}, text) }

// word is like [Directory.Text], but the style labels our nodes.
func (d *Directory) word(s message.Style, text string) string {
	rule, labels, ok := d.parse(text)
	if !ok {
		return strconv.QuoteToASCII(display.Cut(text))
	}
	copy(labels, s.Labels(d.nodes))
	for i := d.nodes; i < len(labels); i++ {
		labels[i] = display.Text(labels[i])
	}
	return rule.Text(labels)
}

// parse returns the quorum rule of a configuration, and labels for printing its nodes. The first d.nodes labels stand
// for our own nodes, and the rest are the names of unknown nodes. If the configuration does not contain one of our
// nodes, the label of that node is empty.
func (d *Directory) parse(text string) (rule quorum.Rule, labels []string, ok bool) {
	labels = make([]string, d.nodes)
	rule, ok = quorum.Parse(text, func(name string) (int, bool) {
		i, known := d.byName[name]
		switch {
		case known:
			labels[i] = fmt.Sprint("#", i)
		case slices.Contains(labels[d.nodes:], name):
			i = d.nodes + slices.Index(labels[d.nodes:], name)
		default:
			i = len(labels)
			labels = append(labels, name)
		}
		return i, i < quorum.MaxNodes
	})
	return rule, labels, ok
}
