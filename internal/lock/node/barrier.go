package node

import (
	"sync"

	"github.com/redlatch/redlatch/internal/lock/request"
)

// A Barrier stands for the release of a recurring value, from the moment at which a call asks for it. Later requests with
// the same name and value wait behind the Barrier, because the release would delete their key. The Barrier falls when the
// client has returned that release and all earlier ones.
type Barrier struct {
	all    *Barriers
	of     holding
	fallen chan struct{}

	supports int      // one for the release, and one for the previous Barrier; guarded by all.mu
	next     *Barrier // guarded by all.mu
}

// A holding identifies the keys that one release can delete.
type holding struct{ name, value string }

// Barriers contains the standing barriers of one client. The zero value is ready for use, and is safe for concurrent use.
type Barriers struct {
	mu     sync.Mutex
	latest map[holding]*Barrier // guarded by mu
	count  int                  // guarded by mu
}

// Raise returns the Barrier of the release q, which closes the given channel when it falls.
func (bs *Barriers) Raise(q *request.Spec, fallen chan struct{}) *Barrier {
	b := &Barrier{all: bs, of: holding{q.Name, q.Value}, fallen: fallen, supports: 1}
	bs.mu.Lock()
	defer bs.mu.Unlock()
	if bs.latest == nil {
		bs.latest = make(map[holding]*Barrier)
	}
	if previous := bs.latest[b.of]; previous != nil {
		previous.next = b
		b.supports++
	}
	bs.latest[b.of] = b
	bs.count++
	return b
}

// Done records that the client has returned the release.
func (b *Barrier) Done() {
	bs := b.all
	bs.mu.Lock()
	defer bs.mu.Unlock()
	for each := b; each != nil; each = each.next {
		each.supports--
		if each.supports > 0 {
			return
		}
		close(each.fallen)
		bs.count--
	}
	delete(bs.latest, b.of)
}

// Before returns the channel of the Barrier that q must wait for, or nil.
//
// Exclusion: a request that overtook the release would lose its key to that release.
func (bs *Barriers) Before(q *request.Spec) <-chan struct{} {
	bs.mu.Lock()
	defer bs.mu.Unlock()
	if b := bs.latest[holding{q.Name, q.Value}]; b != nil {
		return b.fallen
	}
	return nil
}

// Many reports whether the client has so many releases that a silent server should receive no more of them.
func (bs *Barriers) Many() bool {
	bs.mu.Lock()
	defer bs.mu.Unlock()
	return bs.count > maxUnanswered
}
