package model

import (
	"cmp"
	"fmt"
	"hash/maphash"
	"iter"
	"slices"
	"strings"
)

// An Event describes one step in the history of a world.
type Event struct {
	Rule   string
	Client int // the number of the client, counted from 1, if the event concerns a client
	Node   int // the number of the node, counted from 0, if the event concerns a node

	Configuration Configuration // the configuration that the client uses
}

// String describes the event.
func (e Event) String() string {
	client, node := string(rune('0'+e.Client)), string(rune('a'+e.Node))
	return strings.NewReplacer("{client}", "client "+client, "{node}", "node "+node, "{configuration}", e.Configuration.String()).Replace(e.Rule)
}

// A Result is the result of a search.
type Result struct {
	States int     // the number of states that the search has visited
	Broken string  // a promise that the lock can break; empty if there is none
	Events []Event // the shortest sequence of events that breaks the promise
}

// String describes the result, with one line for each event.
func (r Result) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s, %d states visited", cmp.Or(r.Broken, "every promise is kept"), r.States)
	for i, event := range r.Events {
		fmt.Fprintf(&b, "\n%2d  %s", i+1, event)
	}
	return b.String()
}

// Search visits every state that the world can reach, in a breadth-first search. It stops at the first broken promise.
func (w *World) Search() Result {
	start := state{}
	for i := range start.nodes {
		start.nodes[i].dataAge = minHold
	}
	for i := w.Clients; i < len(start.clients); i++ {
		start.clients[i].phase = ended
	}
	start.usedConfigs = start.inUse()
	moves := w.moves()

	// This map leads from the hash of each visited state to the hash of the state from which it was reached.
	before := map[uint64]uint64{w.hash(&start): 0}
	for level := []state{start}; len(level) > 0; {
		var next []state
		for i := range level {
			from := w.hash(&level[i])
			for s := range w.steps(&level[i], moves) {
				if s.broken != "" {
					return Result{len(before), s.broken, w.eventsTo(start, before, from)}
				}
				to := w.hash(s.state)
				if _, visited := before[to]; !visited {
					before[to] = from
					next = append(next, *s.state)
				}
			}
		}
		level = next
	}
	return Result{States: len(before)}
}

// A move is a rule, applied to one client and one node. Both count from 0.
type move struct {
	rule         *rule
	client, node int
}

// moves returns the moves that a search tries in each state.
func (w *World) moves() (moves []move) {
	rules := slices.Concat(w.Faults, protocol)
	if w.TopsUp > 0 {
		rules = append(rules, topUpRules...)
	}
	if w.TopsUp > 0 || w.Lengthens {
		rules = append(rules, lengthening)
	}
	if w.TopsUp > 0 && (w.Retains || w.Detaches) {
		rules = append(rules, retainedTopUpRules...)
	}
	if w.StandsIn {
		rules = append(rules, standInRules...)
	}
	if w.Ticks {
		rules = append(rules, tickRules...)
	}
	if w.TakesOver {
		rules = append(rules, passValue)
	}
	for _, r := range slices.Backward(rules) {
		clients, nodes := w.targets(&r)
		for client := range clients {
			for node := range nodes {
				moves = append(moves, move{&r, client, node})
			}
		}
	}
	return moves
}

// steps yields every step that can happen in a state. Callers must not keep a step, because the iterator reuses it.
func (w *World) steps(from *state, moves []move) iter.Seq[*step] {
	return func(yield func(*step) bool) {
		s := &step{World: w, state: new(state)}
		for _, m := range moves {
			*s.state = *from
			s.rule, s.broken = m.rule, ""
			s.client, s.clientID = &s.clients[m.client], int8(m.client+1)
			s.node, s.nodeIndex = &s.nodes[m.node], m.node
			if !m.rule.do(s) || s.lastIssued > w.Tokens {
				continue
			}
			if s.checkKeys(); !yield(s) {
				return
			}
		}
	}
}

// targets returns how many clients and how many nodes a rule applies to.
func (w *World) targets(r *rule) (clients, nodes int) {
	clients, nodes = 1, 1
	if strings.Contains(r.text, "{client}") {
		clients = w.Clients
	}
	if strings.Contains(r.text, "{node}") {
		for _, c := range w.Configurations {
			nodes = max(nodes, len(c[len(c)-1]))
		}
	}
	return clients, nodes
}

// eventsTo returns the events that lead from the start state to the state with the given hash, followed by the event
// that breaks a promise.
func (w *World) eventsTo(start state, before map[uint64]uint64, last uint64) (events []Event) {
	states := []uint64{0} // in reverse order; 0 stands for the state after the promise is broken
	for h := last; before[h] != 0; h = before[h] {
		states = append(states, h)
	}
	now := start
	for _, h := range slices.Backward(states) {
		for s := range w.steps(&now, w.moves()) {
			if w.hash(s.state) == h || h == 0 && s.broken != "" {
				events = append(events, Event{s.rule.text, int(s.clientID), s.nodeIndex, w.Configurations[s.client.config]})
				now = *s.state
				break
			}
		}
	}
	return events
}

var seed = maphash.MakeSeed()

// hash returns a hash of the state. Two states have the same hash if they differ only in the order of equivalent nodes.
func (w *World) hash(s *state) uint64 {
	rest := *s
	rest.nodes = [3]node{}
	sum := maphash.Comparable(seed, rest)
	for i, n := range s.nodes {
		h := maphash.Comparable(seed, n)
		if i == 0 && len(w.Configurations) > 1 { // node "a" is not interchangeable: one configuration uses it alone
			h *= 3
		}
		sum += h
	}
	return sum
}
