package node

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/redlatch/redlatch/internal/lock/heaps"
	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// This file decides when a client reads the keys of its held and retained locks. Package lease sends the requests, and acts on a loss.

const (
	// Beat is the time between two requests to one master, and the age from which a lock is read.
	Beat = 250 * time.Millisecond

	// SlowBeat is like Beat for dormant keys, which last for long without renewals.
	SlowBeat = time.Second

	// On a nearly full master, all dormant keys are read again after sweepPause. Servers count idle times in seconds.
	sweepPause = 2 * time.Second

	// maxWards limits the locks of one master, because a program can let many locks expire. Only their extensions notice the
	// loss of further locks.
	maxWards = 20_000
)

// A Ward is the key of a held lock on one node. Its methods are safe for concurrent use, and are called without any mutex.
type Ward interface {
	// Over reports whether the key is no longer needed.
	Over() bool

	// Read asks whether the key exists, and who its master is.
	Read() (protocol.Answer, error)

	// Doubt reports that the key is gone, that another master has answered, or that the key needs a read against its eviction.
	// The Ward has left the Heartbeat. Doubt must not block.
	Doubt()

	// Forget reports that the client is closed. The Ward has left the Heartbeat.
	Forget()
}

// An Entry is the place of a Ward in a [Heartbeat].
type Entry struct {
	// These fields are set before the first use.
	Ward  Ward
	Value string // of the key; empty if Heartbeat.Forget must not find it

	Dormant bool // the key has the slow beat

	// The mu of the Heartbeat guards these fields.
	pulse *pulse // nil outside the Heartbeat
	due   time.Time
	heaps.Place
}

// Before implements [heaps.Item].
func (e *Entry) Before(other *Entry) bool { return e.due.Before(other.due) }

// A Heartbeat reads one key on each master after each [Beat], however many locks a client holds there. The keys take turns.
// Dormant keys have turns of their own, so that they delay no other key.
//
// A Heartbeat has a timer only while it has a Ward, and a goroutine only during a request. The zero value is ready for use, and is
// safe for concurrent use.
type Heartbeat struct {
	mu     sync.Mutex
	pulses map[pulseID]*pulse // guarded by mu
	spare  *pulse             // an ended pulse that no beat uses, or nil; guarded by mu
}

// A pulse contains the wards of one master. It ends with its last Ward, so that no timer passes from one synctest bubble to the next.
type pulse struct {
	pulseID
	began   time.Time
	entries heaps.Heap[*Entry] // guarded by the mu of the Heartbeat
	timer   *time.Timer        // is not set during a beat
	beat    func()             // for the timer
}

type pulseID struct {
	server string
	period time.Duration // Beat or SlowBeat
}

// Add makes h read the key of e on the master with the given [protocol.Answer.Server], instead of any earlier master.
func (h *Heartbeat) Add(e *Entry, server string) {
	id, now := pulseID{server, Beat}, time.Now()
	if e.Dormant {
		id.period = SlowBeat
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.remove(e)
	p := h.pulseOf(id, now)
	if len(p.entries) < maxWards {
		e.pulse, e.due = p, now.Add(id.period)
		p.entries.Add(e)
	}
}

// pulseOf returns the pulse of a master, and begins one if necessary. The caller holds mu.
func (h *Heartbeat) pulseOf(id pulseID, now time.Time) *pulse {
	if p := h.pulses[id]; p != nil {
		return p
	}
	if h.pulses == nil {
		h.pulses = make(map[pulseID]*pulse)
	}
	p := h.unusedPulse()
	p.pulseID = id
	p.began = now
	p.timer = time.AfterFunc(id.period, p.beat)
	h.pulses[id] = p
	return p
}

// unusedPulse returns a pulse without entries. A program with one short lock after the other needs one for each. The caller holds mu.
func (h *Heartbeat) unusedPulse() *pulse {
	if p := h.spare; p != nil {
		h.spare = nil
		return p
	}
	p := new(pulse)
	p.beat = func() { h.beat(p) }
	return p
}

// Remove takes e out of h, if it is there. It does not wait for a request.
func (h *Heartbeat) Remove(e *Entry) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.remove(e)
}

// Forget takes the key with the given value out of h, because another Mutex of the client releases it.
func (h *Heartbeat) Forget(value string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, p := range h.pulses {
		if i := slices.IndexFunc(p.entries, func(e *Entry) bool { return e.Value == value }); i >= 0 {
			h.remove(p.entries[i])
		}
	}
}

// remove implements Remove. The caller holds mu.
func (h *Heartbeat) remove(e *Entry) {
	p := e.pulse
	if p == nil {
		return
	}
	e.pulse = nil
	p.entries.Remove(e)
	if len(p.entries) > 0 {
		return
	}
	delete(h.pulses, p.pulseID)
	if p.timer.Stop() {
		h.spare = p
	}
}

// beat reads the key whose turn has come. The next beat counts from the answer, so that no requests pile up on a silent server.
func (h *Heartbeat) beat(p *pulse) {
	e := h.next(p)
	for e != nil && e.Ward.Over() {
		h.Remove(e)
		e = h.next(p)
	}
	if e == nil {
		return
	}

	switch a, err := e.Ward.Read(); {
	case errors.Is(err, pool.ErrClientClosed):
		for _, each := range h.takeAll(p) {
			each.Ward.Forget()
		}
	case err != nil:
	case a.Server != p.server, a.NearlyFull && time.Since(p.began) >= sweepPause: // the wards return in a new pulse
		for _, each := range h.takeAll(p) {
			each.Ward.Doubt()
		}
	case a.State != protocol.Yes:
		h.Remove(e)
		e.Ward.Doubt()
	}

	h.mu.Lock()
	defer h.mu.Unlock()
	if len(p.entries) > 0 {
		p.timer.Reset(p.period)
	}
}

// next returns the entry whose turn has come, and moves it behind the others. If there is none, next sets the timer instead.
func (h *Heartbeat) next(p *pulse) *Entry {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(p.entries) == 0 {
		return nil
	}
	e, now := p.entries[0], time.Now()
	if e.due.After(now) {
		p.timer.Reset(e.due.Sub(now))
		return nil
	}
	e.due = now.Add(p.period)
	p.entries.Fix(e)
	return e
}

// takeAll ends p, and returns its entries.
func (h *Heartbeat) takeAll(p *pulse) (all []*Entry) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for len(p.entries) > 0 {
		all = append(all, p.entries[0])
		h.remove(p.entries[0])
	}
	return all
}

// Congested reports whether the server is silent while requests occupy half of the connections. Those requests already look for a
// connection that works, and a heartbeat would take one from the renewals.
func (n *Node) Congested() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.poolSize > 0 && n.underWay >= max(int(n.poolSize)/2, 1) && n.condition(time.Now(), Beat) == Unresponsive
}

// Down returns why the server refuses connections, or nil. It sends no command, because go-redis dials only once a second after a
// number of commands have failed to connect.
func (n *Node) Down(ctx context.Context) error {
	if n.traits.Down == nil {
		return nil
	}
	return n.traits.Down(ctx)
}

// SendBeside is like [Node.Send], for a check that no call waits for. It spares an unresponsive node that is one of several.
// Only an urgent check on the only node looks for a connection that works.
func (n *Node) SendBeside(ctx context.Context, q *request.Spec, urgent bool) (protocol.Answer, error) {
	if !n.Only {
		if err := n.Unavailable(ctx, q); err != nil {
			return protocol.Answer{}, err
		}
	}
	n.Borrowed.Add(1)
	defer n.Borrowed.Add(-1)
	return n.Send(ctx, q, onlooker{needs: n.Only && urgent})
}

// An onlooker is the [Caller] of a request that leaves no key.
type onlooker struct{ needs bool }

func (o onlooker) Needs() bool     { return o.needs }
func (onlooker) Stray(*Node, bool) {}
