package redsync

import (
	"context"
	"sync"
	"time"

	"github.com/redlatch/redlatch/internal/private"
)

// Two limits end the wait of a Lock for the previous Unlock. They matter only if a server's answer or a hook is slow.
const (
	maxHandoffWait         = 50 * time.Millisecond
	validityPerHandoffWait = 10 // the wait uses at most a tenth of the remaining validity
)

// handoffs lets an Unlock return before the Lock that it has served, within one Redsync.
//
// A client of the original redsync sleeps between its tries, so it hardly ever overtakes Unlock. Programs rely on that: they
// keep their mutexes in a map by name, and delete the entry after Unlock. If Lock returned first, they would delete the next
// holder's entry.
type handoffs struct {
	mu      sync.Mutex
	unlocks map[string]unlockCall // by the lock's key; guarded by mu
}

// An unlockCall is an Unlock that has not returned yet. Each channel is nil until a goroutine needs it.
type unlockCall struct {
	mutex    *Mutex
	served   chan struct{} // closed when the next Lock has acquired the lock
	returned chan struct{} // closed when the call returns
}

// awaitUnlock completes a successful Lock or TryLock. It blocks until the Unlock that has served m returns, ctx ends, or a
// short time has passed. If the lock has expired by then, it releases the lock and returns an error.
func (m *Mutex) awaitUnlock(ctx context.Context) error {
	returned := m.handoffs.acquired(m)
	if returned == nil {
		return nil
	}

	until := m.Until()
	timer := time.NewTimer(min(maxHandoffWait, time.Until(until)/validityPerHandoffWait))
	defer timer.Stop()
	select {
	case <-returned:
	case <-timer.C:
	case <-ctx.Done():
	}
	if time.Now().Before(until) {
		return nil
	}

	if m.Until().Equal(until) { // otherwise, a goroutine that shares m has acquired the lock meanwhile
		private.Of(m.mutex).Abandon(ctx)
	}
	if ctx.Err() != nil {
		return failedIn(ctx, nil)
	}
	return ErrFailed
}

// beginUnlock records that m is about to release its lock. The caller must call endUnlock. A repeated Unlock, such as
// a deferred one, serves no Lock, and is not recorded.
func (h *handoffs) beginUnlock(m *Mutex) {
	hasLock := m.Value() != ""
	key := private.Of(m.mutex).Key()
	h.mu.Lock()
	defer h.mu.Unlock()
	if !hasLock || m.unlocked {
		return
	}
	m.unlocked = true

	h.remove(key)
	if h.unlocks == nil {
		h.unlocks = make(map[string]unlockCall)
	}
	h.unlocks[key] = unlockCall{mutex: m}
}

// endUnlock records that the Unlock of m returns.
func (h *handoffs) endUnlock(m *Mutex) {
	key := private.Of(m.mutex).Key()
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.unlocks[key].mutex == m {
		h.remove(key)
	}
}

// remove forgets the Unlock for a key, and wakes the Lock that waits for that call. The caller holds mu.
func (h *handoffs) remove(key string) {
	if returned := h.unlocks[key].returned; returned != nil {
		close(returned)
	}
	delete(h.unlocks, key)
}

// acquired records that m has acquired its lock. It returns a channel that is closed when the Unlock that has served m
// returns, or nil if no such call is under way.
func (h *handoffs) acquired(m *Mutex) <-chan struct{} {
	key := private.Of(m.mutex).Key()
	h.mu.Lock()
	defer h.mu.Unlock()
	m.unlocked = false

	call, found := h.unlocks[key]
	if !found || call.returned != nil { // an Unlock delays only one Lock
		return nil
	}
	if call.served == nil {
		call.served = make(chan struct{})
	}
	close(call.served)
	call.returned = make(chan struct{})
	h.unlocks[key] = call
	return call.returned
}

// served implements [dropin.Settings.Served].
func (h *handoffs) served(key string) <-chan struct{} {
	h.mu.Lock()
	defer h.mu.Unlock()
	call, found := h.unlocks[key]
	if found && call.served == nil {
		call.served = make(chan struct{})
		h.unlocks[key] = call
	}
	return call.served
}
