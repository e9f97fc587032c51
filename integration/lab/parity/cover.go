package main

import (
	"cmp"
	"slices"
)

// pairs returns the six pairs of values in a situation. A pair is a situation with two empty fields.
func (s situation) pairs() [6]situation {
	d, c, l, e := s.Deployment, s.Client, s.Load, s.Event
	return [...]situation{{d, c, "", ""}, {d, "", l, ""}, {d, "", "", e}, {"", c, l, ""}, {"", c, "", e}, {"", "", l, e}}
}

// allRows returns the situations of a full run. They contain each possible pair of values, the fixed rows, and each
// steady load without an event on each deployment. The result is always the same.
func allRows() []situation {
	var rows []situation
	covered := make(map[situation]int) // how many rows contain each pair
	add := func(s situation) {
		rows = append(rows, s)
		for _, p := range s.pairs() {
			covered[p]++
		}
	}
	// best returns the first candidate with the most new pairs. Among those candidates, it prefers rare pairs.
	best := func(candidates []situation) (found situation, fresh int) {
		rarest := 0
		for i, s := range candidates {
			n, uses := 0, 0
			for _, p := range s.pairs() {
				if uses += covered[p]; covered[p] == 0 {
					n++
				}
			}
			if i == 0 || n > fresh || n == fresh && uses < rarest {
				found, fresh, rarest = s, n, uses
			}
		}
		return found, fresh
	}
	for _, s := range fixedRows {
		add(s)
	}
	for _, d := range deployments {
		for _, l := range []load{steady20, steady50, steady80} {
			s, _ := best(combine([]deployment{d}, clients, []load{l}, []event{noEvent}))
			add(s)
		}
	}
	// Clients and events are the largest dimensions, so each of their pairs needs a row anyway. Moving slots come first,
	// because they leave no choice of the deployment.
	for _, e := range slices.Concat([]event{movingSlot}, events) {
		if e == closingRow.Event {
			add(closingRow)
		}
		for _, c := range clients {
			if s, fresh := best(combine(deployments, []client{c}, loads, []event{e})); fresh > 0 && covered[situation{Client: c, Event: e}] == 0 {
				add(s)
			}
		}
	}
	for all := combine(deployments, clients, loads, events); ; {
		s, fresh := best(all)
		if fresh == 0 {
			break
		}
		add(s)
	}
	rows = append(rows, stallRows...)
	slices.SortFunc(rows, func(a, b situation) int {
		return cmp.Or(order(deployments, a.Deployment, b.Deployment), order(allEvents, a.Event, b.Event),
			order(allLoads, a.Load, b.Load), order(clients, a.Client, b.Client))
	})
	return rows
}

// order compares the positions of two values in a list.
func order[T comparable](list []T, a, b T) int { return slices.Index(list, a) - slices.Index(list, b) }
