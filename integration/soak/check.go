package soak

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/redlatch/redlatch/integration/lab/sim/history"
)

// A Verdict is the result of [Check].
type Verdict struct {
	Overlaps []history.Overlap

	// Order tells whether the calls are linearizable (see the package documentation). Unknown means that the check was
	// not completed in time.
	Order porcupine.CheckResult

	operations []porcupine.Operation
	info       porcupine.LinearizationInfo
}

// Check determines whether two clients have held the same lock at the same time, and whether the calls are
// linearizable. The check for linearizability stops if it takes longer than limit.
func Check(calls []history.Call, limit time.Duration) Verdict {
	v := Verdict{Overlaps: history.Overlaps(history.Holds(calls)), operations: operations(calls)}
	v.Order, v.info = porcupine.CheckOperationsVerbose(model, v.operations, limit)
	return v
}

// maxOverlaps is the maximum number of overlaps to report, because one bug can cause many.
const maxOverlaps = 3

// Err returns an error that describes the violations. It returns nil if there are none and the calls are
// linearizable.
func (v Verdict) Err() error {
	var wrong []string
	for i, o := range v.Overlaps {
		if i == maxOverlaps {
			wrong = append(wrong, fmt.Sprintf("%d overlaps in total", len(v.Overlaps)))
			break
		}
		wrong = append(wrong, o.String())
	}
	switch v.Order {
	case porcupine.Ok:
	case porcupine.Illegal:
		wrong = append(wrong, "the calls are not linearizable")
	default:
		wrong = append(wrong, "checking whether the calls are linearizable took too long")
	}
	if len(wrong) == 0 {
		return nil
	}
	return errors.New(strings.Join(wrong, "\n"))
}

// A step is the effect of a call on a lock. The model represents a lock as a string: the unique value that identifies
// the current holder, or "" if the lock is free.
type step struct {
	effect            effect
	name, value, call string
}

type effect uint8

const (
	acquires effect = iota // a free lock becomes owned
	keeps                  // an owned lock stays owned
	releases               // an owned lock becomes free
)

// model tells porcupine how each step changes the state of a lock. Porcupine checks each lock separately.
var model = porcupine.Model{
	Partition: func(all []porcupine.Operation) [][]porcupine.Operation {
		byName := make(map[string][]porcupine.Operation)
		for _, o := range all {
			name := o.Input.(step).name
			byName[name] = append(byName[name], o)
		}
		var parts [][]porcupine.Operation
		for _, part := range byName {
			parts = append(parts, part)
		}
		return parts
	},
	Init: func() any { return "" },
	Step: func(state, input, _ any) (bool, any) {
		s := input.(step)
		switch s.effect {
		case acquires:
			return state == "", s.value
		case keeps:
			return state == s.value, state
		default:
			return state == s.value, ""
		}
	},
	DescribeOperation: func(input, _ any) string {
		s := input.(step)
		return s.call + " " + shortValue(s.value)
	},
	DescribeState: func(state any) string {
		if state == "" {
			return "free"
		}
		return shortValue(state.(string))
	},
	DescribeOperationMetadata: func(any) string { return "" },
}

// operations converts the calls to porcupine operations. Each operation is an effect on a lock, with the earliest and
// latest time at which it can have happened. Failed calls are ignored, except for Unlock, which might have released the
// lock despite the error.
//
// If a process was killed during a Lock, Extend or Valid, the history does not contain that call. The call may have
// acquired or extended a lock, but no client has relied on it. The other calls must therefore be linearizable without
// this call. If a process was killed during an Unlock, the history contains the Unlock as a failed call.
func operations(calls []history.Call) []porcupine.Operation {
	byEnd := slices.Clone(calls)
	slices.SortStableFunc(byEnd, func(a, b history.Call) int { return int(a.End - b.End) })
	var found []porcupine.Operation
	holds := make(map[string]*hold) // by value
	var order []*hold
	clients := make(map[string]int)
	horizon := time.Second
	for _, c := range byEnd {
		horizon = max(horizon, c.End+time.Second, c.Until+time.Second)
		if _, known := clients[c.Client]; !known {
			clients[c.Client] = len(clients)
		}
		s := step{acquires, c.Name, c.Value, c.Op.String()}
		h := holds[c.Value]
		if h == nil && c.Value != "" {
			h = &hold{client: clients[c.Client], name: c.Name, value: c.Value}
			holds[c.Value] = h
			order = append(order, h)
		}
		switch {
		case c.Op == history.Unlock:
			h.unlock(c)
			continue
		case !c.OK:
			continue
		case c.Op == history.Lock:
			h.locked = true
		case c.Op == history.Extend, c.Op == history.Valid:
			s.effect = keeps
		}
		if c.Op != history.Valid {
			h.until = c.Until // the last call determines the expiry, because an Extend can also shorten it
		}
		// A successful call took effect between its start and its end.
		found = append(found, porcupine.Operation{ClientId: clients[c.Client], Input: s, Call: int64(c.Start), Return: int64(c.End)})
	}
	for _, h := range order {
		if h.locked {
			found = append(found, h.end(horizon))
		}
	}
	for i := range found {
		found[i].Metadata = i
	}
	return found
}

// A hold describes one acquisition of a lock. It collects the times needed to work out when the lock became free again.
type hold struct {
	client      int
	name, value string
	locked      bool
	until       time.Duration // the expiry after the last successful Lock or Extend

	unlocking bool          // Unlock was called
	from      time.Duration // the start of the first Unlock
	unlocked  bool          // an Unlock has succeeded
	to        time.Duration // the end of the first successful Unlock
}

func (h *hold) unlock(c history.Call) {
	if !h.unlocking {
		h.unlocking, h.from = true, c.Start
	}
	if c.OK && !h.unlocked {
		h.unlocked, h.to = true, c.End
	}
}

// end returns the operation that frees the lock. The argument horizon is a time after all calls and all expiries.
func (h *hold) end(horizon time.Duration) porcupine.Operation {
	o := porcupine.Operation{ClientId: h.client, Input: step{releases, h.name, h.value, "end"}}
	switch {
	case h.unlocked:
		// When an Unlock returns successfully, a quorum has released the lock. If an earlier Unlock failed, some nodes
		// may have released the lock during that call.
		o.Call, o.Return = int64(h.from), int64(h.to)
	case h.unlocking:
		// The Unlock failed, or its process was killed. The lock may have been released at once, later in the
		// background, or never. If the lock was never released, it has expired, perhaps before Unlock was called.
		o.Call, o.Return = int64(min(h.from, h.until)), int64(horizon)
	default:
		// Unlock was never called, so the lock becomes free when it expires, at h.until or later. It can be much later,
		// because a failed Extend might still have extended the lock on some nodes.
		o.Call, o.Return = int64(h.until), int64(horizon)
	}
	return o
}

// unplaced returns an operation that makes the calls non-linearizable, for use in the error message.
//
// For each lock, porcupine reports the valid sequences of operations that it found before it got stuck. The method
// looks at the operations missing from the longest sequence, and returns the one that ends first. It returns false if
// no operation is missing.
func (v Verdict) unplaced() (first porcupine.Operation, found bool) {
	placed := make(map[int]bool)
	for _, orders := range v.info.PartialLinearizationsOperations() {
		var longest []porcupine.Operation
		for _, order := range orders {
			if len(order) > len(longest) {
				longest = order
			}
		}
		for _, o := range longest {
			placed[o.Metadata.(int)] = true
		}
	}
	for _, o := range v.operations {
		if !placed[o.Metadata.(int)] && (!found || o.Return < first.Return) {
			first, found = o, true
		}
	}
	return first, found
}
