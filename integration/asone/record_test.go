package asone

import (
	"fmt"
	"sync"
	"time"
)

// A record contains everything that the judge needs to know about one play. It is safe for concurrent use.
type record struct {
	start time.Time

	mu       sync.Mutex
	results  []result // guarded by mu
	breaches []string // overlaps, repeated ticks and falling tokens; guarded by mu
}

// A result is the outcome of a call, or of a whole tick.
type result struct {
	began time.Duration // since the start of the play
	err   error         // nil for a success
}

func newRecord() *record { return &record{start: time.Now()} }

// add records the outcome of a call that began at the given time.
func (r *record) add(began time.Time, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.results = append(r.results, result{began: began.Sub(r.start), err: err})
}

// breach records an event that a lock must prevent at all times.
func (r *record) breach(what string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.breaches = append(r.breaches, fmt.Sprintf("at %v, %s", time.Since(r.start), what))
}

// A score counts the results of a play.
type score struct {
	successes  int
	wrong      int
	firstWrong result
}

// scoreFrom counts the results of the calls that began at the given time or later.
func (r *record) scoreFrom(from time.Duration) score {
	r.mu.Lock()
	defer r.mu.Unlock()
	var s score
	for _, call := range r.results {
		switch {
		case call.began < from:
		case call.err == nil:
			s.successes++
		case s.wrong == 0:
			s.firstWrong = call
			s.wrong++
		default:
			s.wrong++
		}
	}
	return s
}
