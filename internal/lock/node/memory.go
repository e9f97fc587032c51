package node

import (
	"container/list"
	"sync"
	"time"
)

const (
	// maxMemories limits the dormant keys of one kind, and thus the reads for a nearly full server.
	maxMemories = 1000

	// From sweepFrom keys on, those that have ended are dropped. The rest of the room is for keys that arrive during a sweep.
	sweepFrom = maxMemories / 2
)

// A Memory contains the latest dormant keys of one kind that a client watches on one server. The zero value is ready for use, and
// is safe for concurrent use.
type Memory struct {
	mu     sync.Mutex
	order  list.List                  // of DormantWard, the oldest first; guarded by mu
	places map[Identity]*list.Element // guarded by mu
	swept  time.Time                  // when the wards were last asked whether they are over; guarded by mu
}

// An Identity tells the keys of a Memory apart.
type Identity struct{ Name, Value string }

// A DormantWard is the Ward of a key that lasts long without renewals. Its method Forget can be called at any time. It ends the
// watch, and removes the ward from its Memory.
type DormantWard interface {
	Ward
	Identity() Identity
}

// Add adds w, unless another ward watches the same key. If m is full of keys that are still needed, the oldest one is forgotten.
func (m *Memory) Add(w DormantWard) (added bool) {
	for _, other := range m.inTheWayOf(w) {
		if other.Over() {
			other.Forget()
		}
	}
	added, surplus := m.add(w)
	if surplus != nil {
		surplus.Forget()
	}
	return added
}

// inTheWayOf returns the wards whose end would make room for w. The heartbeat notices the end of a key only at its turn.
func (m *Memory) inTheWayOf(w DormantWard) (others []DormantWard) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if place := m.places[w.Identity()]; place != nil {
		return []DormantWard{place.Value.(DormantWard)}
	}
	if m.order.Len() < sweepFrom || time.Since(m.swept).Abs() < sweepInterval {
		return nil
	}
	m.swept = time.Now()
	for place := m.order.Front(); place != nil; place = place.Next() {
		others = append(others, place.Value.(DormantWard))
	}
	return others
}

// add implements Add. The surplus is nil, or a ward that has left m.
func (m *Memory) add(w DormantWard) (added bool, surplus DormantWard) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.places[w.Identity()] != nil {
		return false, nil
	}
	if m.places == nil {
		m.places = make(map[Identity]*list.Element)
	}
	m.places[w.Identity()] = m.order.PushBack(w)
	if m.order.Len() > maxMemories {
		surplus = m.order.Remove(m.order.Front()).(DormantWard)
		delete(m.places, surplus.Identity())
	}
	return true, surplus
}

// Remove takes w out of m, if it is there.
func (m *Memory) Remove(w DormantWard) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if place := m.places[w.Identity()]; place != nil && place.Value == w {
		m.order.Remove(place)
		delete(m.places, w.Identity())
	}
}
