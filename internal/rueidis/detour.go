package rueidis

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/redlatch/redlatch/internal/aside"
	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/shared"
	"github.com/redlatch/redlatch/pool"
)

const (
	// maxDetours limits the connections that the detours use at a time.
	maxDetours = 4

	// linger is how long these connections stay open after the latest detour.
	linger = time.Second
)

// A detour sends commands while the client's shared connections are silent. The client needs more than ten seconds to
// notice that such a connection is dead, so a detour uses a connection for blocking commands. By default, the client
// keeps these connections for ever. The detour closes them when it no longer needs them.
type detour struct {
	commander commander
	*detours
}

// detours contains the state of all detours with the same connections. It points to a client only while connections are
// idle.
type detours struct {
	aside aside.Group
	once  sync.Once     // creates slots
	slots chan struct{} // one element for each command under way

	mu    sync.Mutex
	idle  []idleConn  // guarded by mu
	timer *time.Timer // calls closeIdle; guarded by mu
}

// An idleConn stands for a connection on which a detour has received a reply.
type idleConn struct {
	ctx  context.Context
	args []any // a command that the client routes to the same server
}

var detoursOf shared.Map[detours]

func newDetour(c commander) *detour {
	d := &detour{c, detoursOf.Of(c.shared)}
	d.once.Do(func() { d.slots = make(chan struct{}, maxDetours) })
	d.commander.aside = &d.aside
	if c.client.DoBlocking != nil {
		d.commander.client.Do = c.client.DoBlocking
	}
	return d
}

// Idle implements [pool.Commander]. Connections of detours are closed before a gateway would drop them.
func (d *detour) Idle() int { return 0 }

// Do implements [pool.Commander].
func (d *detour) Do(ctx context.Context, timeout time.Duration, args ...any) (reply any, resent bool, err error) {
	if d.commander.client.DoBlocking == nil {
		return d.commander.Do(ctx, timeout, args...)
	}
	bounded, cancel := driver.WithTimeout(ctx, timeout)
	defer cancel()
	select {
	case d.slots <- struct{}{}:
		defer func() { <-d.slots }()
	case <-bounded.Done():
		return nil, false, pool.NotSent(driver.EndError(ctx, timeout))
	}
	if end, ok := bounded.Deadline(); ok && timeout > 0 {
		timeout = max(time.Until(end), 1)
	}
	d.take()
	reply, resent, err = d.commander.Do(ctx, timeout, args...)
	if _, refused := err.(*pool.ServerError); err == nil || refused {
		d.put(idleConn{context.WithoutCancel(ctx), probe(args)})
	}
	return reply, resent, err
}

// take records that a command is about to use an idle connection, if there is one.
func (d *detour) take() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.idle = slices.Delete(d.idle, max(len(d.idle)-1, 0), len(d.idle))
}

// put records that a connection has become idle.
func (d *detour) put(c idleConn) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.timer != nil {
		d.timer.Stop()
	}
	d.idle, d.timer = append(d.idle, c), time.AfterFunc(linger, d.closeIdle)
}

// closeIdle closes the idle connections. If the server does not answer, the timeout closes them.
func (d *detour) closeIdle() {
	d.mu.Lock()
	idle := d.idle
	d.idle, d.timer = nil, nil
	d.mu.Unlock()
	for _, c := range idle {
		ctx, cancel := context.WithTimeout(c.ctx, linger)
		d.commander.client.Do(ctx, c.args, true)
		cancel()
	}
}
