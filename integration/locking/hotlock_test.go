package locking

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/suite"
	dropin "github.com/redlatch/redlatch/redsync"
)

const (
	bookedExpiry = 30 * time.Second // locks with a longer expiry do not book
	wantedTurns  = 10
)

// A wiretap observes the connections of one process. Unlike a wrapper of the pool, it leaves the driver as users have it.
type wiretap struct {
	acquired atomic.Int32 // replies that have granted the lock
	notified atomic.Int32 // messages on a subscription

	losesReplies bool // the reply to every other release with a booking is lost, and its connection breaks
	releases     atomic.Int32
	lost         atomic.Int32
}

type tappedConn struct {
	net.Conn
	tap    *wiretap
	doomed atomic.Bool
}

func (c *tappedConn) Write(p []byte) (int, error) {
	if c.tap.losesReplies && bytes.Contains(p, []byte("hand book ")) && c.tap.releases.Add(1)%2 == 0 {
		c.doomed.Store(true)
	}
	return c.Conn.Write(p)
}

func (c *tappedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	count := func(text string) int32 { return int32(bytes.Count(p[:n], []byte(text))) }
	if count(":1\r\n") > 0 && c.doomed.Load() {
		c.tap.lost.Add(1)
		c.Close()
		return 0, io.EOF
	}
	c.tap.acquired.Add(count("+OK\r\n") + count("*6\r\n:1\r\n")) // of SET, and of wait.lua
	c.tap.notified.Add(count("\r\nmessage\r\n"))
	return n, err
}

// A hotLock is a lock on which three processes take short turns. Without a third process, the lock would often be free.
type hotLock struct {
	route
	client       notifiedClient
	name         string
	dropIn       bool
	losesReplies bool

	holders  atomic.Int32
	granted  atomic.Int32 // turns that have begun without a reply that grants the lock
	notified atomic.Int32 // turns whose process has received a message while it waited
	lost     atomic.Int32 // lost replies
}

// run takes turns until the given counter of h has reached wantedTurns. A busy machine only delays that.
func (h *hotLock) run(t *testing.T, counter *atomic.Int32) {
	ctx, cancel := context.WithTimeout(t.Context(), suite.ContentionTimeout)
	defer cancel()
	processes, ctx := errgroup.WithContext(ctx)
	for range 3 {
		tap := &wiretap{losesReplies: h.losesReplies}
		locked := h.connect(t, tap)
		processes.Go(func() (err error) {
			for err == nil && counter.Load() < wantedTurns {
				acquired, notified := tap.acquired.Load(), tap.notified.Load()
				err = locked(ctx, func() {
					if tap.acquired.Load() == acquired {
						h.granted.Add(1)
					}
					if tap.notified.Load() > notified {
						h.notified.Add(1)
					}
					h.work(t)
				})
				h.lost.Add(tap.lost.Swap(0))
			}
			return err
		})
	}
	if err := processes.Wait(); err != nil {
		t.Errorf("%s, after %d of %d wanted turns: %v", h.name, counter.Load(), wantedTurns, err)
	}
}

// connect returns a function that does some work under the lock, as a process with its own client.
func (h *hotLock) connect(t *testing.T, tap *wiretap) func(ctx context.Context, work func()) error {
	r := h.route
	r.tap = func(conn net.Conn) net.Conn { return &tappedConn{Conn: conn, tap: tap} }
	native, forDropIn := h.client(t, r)
	if !h.dropIn {
		l := app.ClosingLocker(t, redlatch.New(native)).With(app.WithTimeouts(bookedExpiry, bookedExpiry/2))
		return func(ctx context.Context, work func()) error {
			return l.Do(ctx, h.name, func(context.Context) error { work(); return nil })
		}
	}
	rs := dropin.New(forDropIn)
	app.ClosingLocker(t, rs.Redlatch())
	return func(ctx context.Context, work func()) error {
		m := rs.NewMutex(h.name, dropin.WithExpiry(bookedExpiry), dropin.WithTimeoutFactor(0.5), dropin.WithTries(math.MaxInt32))
		if err := m.LockContext(ctx); err != nil {
			return err
		}
		work()
		if ok, err := m.Unlock(); !ok {
			return fmt.Errorf("Unlock has failed: %v", err)
		}
		return nil
	}
}

func (h *hotLock) work(t *testing.T) {
	if n := h.holders.Add(1); n != 1 {
		t.Errorf("%d clients hold %s, want 1", n, h.name)
	}
	time.Sleep(time.Millisecond) // the work lasts, so that the next client books, and a second holder would overlap it
	h.holders.Add(-1)
}
