package registry

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redlatch/redlatch/quorum"
)

// maxHistories limits the histories that a Redis client keeps. Older ones last only as long as their Registries.
const maxHistories = 128

// A history contains the state of all Registries with the same rule and the same Redis clients. It points to no client.
type history struct {
	rule    quorum.Rule
	clients []*Histories

	last          atomic.Int64 // when Due last returned true, or was first called, in Unix nanoseconds
	lastReporting atomic.Int64 // like last, for the callers that report conflicts

	mu       sync.Mutex
	names    [][]string           // for each node, its current name and then its earlier names; guarded by mu
	reported map[string]time.Time // when a configuration was last reported as a conflict; guarded by mu

	asking []atomic.Bool // for each node, whether a request is under way
}

// Histories stores the histories of the configurations that begin with one Redis client. The zero
// value is ready for use.
type Histories struct {
	mu        sync.Mutex
	histories []*history // the oldest first; guarded by mu
}

// historyOf returns the history of a configuration.
func historyOf(rule quorum.Rule, all []*Histories) *history {
	if len(all) == 0 {
		return new(history)
	}
	first := all[0]
	first.mu.Lock()
	defer first.mu.Unlock()
	for _, h := range first.histories {
		if h.rule == rule && slices.Equal(h.clients, all) {
			return h
		}
	}
	if len(first.histories) == maxHistories {
		first.histories = slices.Delete(first.histories, 0, 1)
	}
	h := &history{rule: rule, clients: all, names: make([][]string, len(all)), asking: make([]atomic.Bool, len(all))}
	first.histories = append(first.histories, h)
	return h
}
