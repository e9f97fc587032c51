package asone

import (
	"context"
	"sync/atomic"
	"time"
)

// work is a function that a program runs under a lock.
type work = func(context.Context) error

// A resource is what a lock protects. It records a breach if it has too many users. It is safe for concurrent use.
type resource struct {
	record *record
	places int64
	taken  atomic.Int64
}

// newResource returns a resource that the given number of users can share.
func (w *world) newResource(places int64) *resource {
	return &resource{record: w.record, places: places}
}

// newResources returns n resources for one user each.
func (w *world) newResources(n int) []*resource {
	all := make([]*resource, n)
	for i := range all {
		all[i] = w.newResource(1)
	}
	return all
}

// use returns work that needs the whole resource for the duration d.
func (r *resource) use(d time.Duration) work { return r.occupy(r.places, d) }

// share returns work that needs one place for the duration d.
func (r *resource) share(d time.Duration) work { return r.occupy(1, d) }

func (r *resource) occupy(places int64, d time.Duration) work {
	return func(context.Context) error {
		r.enter(places)
		time.Sleep(d)
		r.leave(places)
		return nil
	}
}

func (r *resource) enter(places int64) {
	if r.taken.Add(places) > r.places {
		r.record.breach("holders overlap")
	}
}

func (r *resource) leave(places int64) { r.taken.Add(-places) }
