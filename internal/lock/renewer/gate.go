package renewer

import (
	"container/heap"
	"sync"
	"time"
)

// A Gate limits the renewals that are under way, according to the client's connections. Further renewals would use
// up their timeouts while they wait inside the client, and their answers would be wasted. At the Gate, the lock that
// expires first is renewed first. A Gate is safe for concurrent use.
type Gate struct {
	// These fields must be set before the first use.
	Limit       int        // 0 for none
	UrgentLimit func() int // replaces Limit while the waiting locks might expire

	mu       sync.Mutex
	running  int           // guarded by mu
	waiting  byExpiry      // guarded by mu
	unlikely byExpiry      // turns whose answers would probably be too late; guarded by mu
	usual    time.Duration // how long the latest successful renewal took; guarded by mu
}

// A Turn is the place of one renewal at a [Gate].
type Turn struct {
	Ready chan struct{} // closed when the renewal may begin; nil if the renewal does not have to wait

	// The mu of the Gate guards these fields.
	expires time.Time
	began   time.Time
	in      *byExpiry // nil once the renewal may begin
	index   int
}

// Enter returns the Turn for a lock that is valid for the given time. The caller must pass the Turn to Leave.
func (g *Gate) Enter(left time.Duration) *Turn {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := time.Now()
	t := &Turn{expires: now.Add(left), began: now}
	if g.Limit == 0 || g.running < g.Limit {
		g.running++
		return t
	}
	t.Ready = make(chan struct{})
	heap.Push(&g.waiting, t)
	g.admit(now)
	return t
}

// Leave ends a Turn, even if its renewal has not begun. The flag tells whether the lock was renewed.
func (g *Gate) Leave(t *Turn, renewed bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if t.in != nil {
		heap.Remove(t.in, t.index)
		return
	}
	now := time.Now()
	if renewed {
		g.usual = now.Sub(t.began)
	}
	g.running--
	g.admit(now)
}

// Pass lets the renewal of a Turn begin, even if there is no room.
func (g *Gate) Pass(t *Turn) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if t.in != nil {
		g.begin(t, time.Now())
	}
}

// admit lets waiting renewals begin, up to the limit. The caller holds mu.
func (g *Gate) admit(now time.Time) {
	// With more locks than the connections can renew, the first lock is always about to expire. Serving such locks
	// first would make every answer too late, and all locks would be lost.
	for len(g.waiting) > 0 && g.waiting[0].expires.Sub(now) < g.usual*3/2 {
		heap.Push(&g.unlikely, heap.Pop(&g.waiting))
	}
	for _, turns := range []*byExpiry{&g.waiting, &g.unlikely} {
		for len(*turns) > 0 && g.hasRoom((*turns)[0].expires.Sub(now)) {
			g.begin((*turns)[0], now)
		}
	}
}

// begin ends the wait of t. The caller holds mu.
func (g *Gate) begin(t *Turn, now time.Time) {
	heap.Remove(t.in, t.index)
	t.began = now
	g.running++
	close(t.Ready)
}

// hasRoom reports whether the renewal of a lock may begin. That lock is valid for the given time. The caller holds mu.
func (g *Gate) hasRoom(left time.Duration) bool {
	if g.running < g.Limit {
		return true
	}
	backlog := g.usual * time.Duration(g.len()) / time.Duration(g.running) // the time for all turns at the present pace
	urgent := backlog > left/4*3                                           // earlier, renewals would delay other commands without need
	return urgent && g.running < g.UrgentLimit()
}

// Len returns the number of renewals that are waiting or under way.
func (g *Gate) Len() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.len()
}

func (g *Gate) len() int { return g.running + len(g.waiting) + len(g.unlikely) }

// byExpiry is a heap of turns. The turn whose lock expires first is at the top.
type byExpiry []*Turn

var _ heap.Interface = (*byExpiry)(nil)

func (ts byExpiry) Len() int           { return len(ts) }
func (ts byExpiry) Less(i, j int) bool { return ts[i].expires.Before(ts[j].expires) }

func (ts byExpiry) Swap(i, j int) {
	ts[i], ts[j] = ts[j], ts[i]
	ts[i].index, ts[j].index = i, j
}

func (ts *byExpiry) Push(turn any) {
	t := turn.(*Turn)
	t.in, t.index = ts, len(*ts)
	*ts = append(*ts, t)
}

func (ts *byExpiry) Pop() any {
	last := len(*ts) - 1
	t := (*ts)[last]
	t.in, (*ts)[last] = nil, nil
	*ts = (*ts)[:last]
	return t
}
