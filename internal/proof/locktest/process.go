package locktest

import (
	"context"
	"errors"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool"
)

// ErrDown is the error of a node that refuses connections.
var ErrDown = errors.New("connection refused")

// A Process simulates another process that uses the nodes of a World. It has its own Locker and its own connections.
type Process struct {
	*redlatch.Locker
	Links []*protocoltest.Faulty // one for each node
}

// NewProcess returns a new Process that uses the nodes of w.
func (w *World) NewProcess() *Process {
	p := &Process{}
	var pools []pool.Pool
	for _, node := range w.Nodes {
		link := protocoltest.Wrap(subscribed{node})
		p.Links, pools = append(p.Links, link), append(pools, link)
	}
	p.Locker = redlatch.New(pools...).With(Unrenewed)
	return p
}

// Crash breaks all connections of the process, and prevents new ones.
func (p *Process) Crash() {
	for _, link := range p.Links {
		link.Refuse(ErrDown)
		link.FailListen(ErrDown)
	}
}

// Shutdown repairs the connections of p, and closes its Locker. Closing the Locker sends all pending releases.
func (w *World) Shutdown(p *Process) {
	w.Helper()
	for _, link := range p.Links {
		link.Refuse(nil)
		link.FailListen(nil)
		link.Resume()
	}
	w.Must(p.Close(context.Background()))
}

// FindQueues lets p discover that the nodes support wait queues. To do so, it makes p wait for a lock that another
// client holds.
func (w *World) FindQueues(p *Process) {
	w.Helper()
	for _, node := range w.Nodes {
		node.Ask(context.Background(), protocol.Request{Op: protocol.Acquire, Name: "another", Value: "another", Expiry: time.Hour})
	}
	w.WantErr(p.NewMutex("another", WithTries(2)).Lock(w.Context()), redlatch.ErrTaken)
	synctest.Wait()
	for _, link := range p.Links {
		link.ClearRequests()
	}
}

// A Waiter is a call of Lock in a new goroutine.
type Waiter struct {
	*redlatch.Mutex
	Started time.Time
	Done    chan struct{} // closed when Lock has returned
	Err     error         // the result of Lock, once Done is closed
	Took    time.Duration // the duration of Lock, once Done is closed
}

// StartLock calls m.Lock in a new goroutine. StartLock returns once m.Lock is either blocked or finished.
func (w *World) StartLock(m *redlatch.Mutex) *Waiter {
	return w.StartLockContext(context.Background(), m)
}

// StartLockContext is like StartLock, but passes ctx to Lock.
func (w *World) StartLockContext(ctx context.Context, m *redlatch.Mutex) *Waiter {
	synctest.Wait() // earlier calls must join the queue first
	g := &Waiter{Mutex: m, Started: time.Now(), Done: make(chan struct{})}
	go func() {
		defer close(g.Done)
		g.Err = m.Lock(ctx)
		g.Took = time.Since(g.Started)
	}()
	synctest.Wait()
	return g
}

// QueueGoroutines starts n goroutines that wait for the lock. All of them use the same Locker, and they begin to wait
// one after the other.
func (w *World) QueueGoroutines(l *redlatch.Locker, n int, options ...redlatch.Option) []*Waiter {
	var all []*Waiter
	for range n {
		all = append(all, w.StartLock(l.NewMutex(Name, options...)))
	}
	return all
}

// Returned reports whether Lock has returned.
func (g *Waiter) Returned() bool {
	synctest.Wait()
	select {
	case <-g.Done:
		return true
	default:
		return false
	}
}

// WantHolder checks that only the call with the given index has acquired the lock, and that the other calls still wait.
func (w *World) WantHolder(all []*Waiter, holder int) {
	w.Helper()
	for i, g := range all {
		if returned := g.Returned(); returned != (i == holder) || returned && g.Err != nil {
			w.Errorf("Lock #%d has returned: %v, with %v; want #%d to hold the lock", i, returned, g.Err, holder)
		}
	}
}
