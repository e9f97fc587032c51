package line_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/bubble"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/memory"
)

var errNoChannels = errors.Join(protocol.ErrNoNotifications, &pool.ServerError{Message: "NOPERM no permissions"})

// contendOnce lets two Lockers contend for a lock, and does not close them. If a goroutine is still blocked when the test
// function returns, synctest panics.
func contendOnce(t *testing.T, pools ...pool.Pool) {
	var calls sync.WaitGroup
	for range 2 {
		calls.Go(func() {
			job := func(context.Context) error { time.Sleep(time.Second); return nil }
			if err := redlatch.New(pools...).Do(t.Context(), "job", job); err != nil {
				t.Error(err)
			}
		})
	}
	calls.Wait()
}

func TestWaitingInMemoryLeavesNoGoroutine(t *testing.T) {
	for name, newPool := range map[string]func() pool.Pool{
		"plain":   func() pool.Pool { return memory.New() },
		"faulty":  func() pool.Pool { return protocoltest.Wrap(memory.New()) },
		"wrapped": func() pool.Pool { return &struct{ protocol.Listener }{memory.New()} },
		"refused": func() pool.Pool {
			f := protocoltest.Wrap(memory.New())
			f.FailListen(errNoChannels)
			return f
		},
	} {
		t.Run(name, func(t *testing.T) {
			for _, pools := range [][]pool.Pool{{newPool()}, {newPool(), newPool(), newPool()}} {
				for range 3 { // later bubbles use the same nodes
					bubble.Test(t, func(t *testing.T) { contendOnce(t, pools...) })
				}
			}
		})
	}
}

func TestIdleSubscriptionEndsWithItsClient(t *testing.T) {
	for name, closeClient := range map[string]func(*listener){
		"the connection stays":  func(l *listener) { l.closed.Store(true) },
		"the connection breaks": func(l *listener) { l.endAll(pool.ErrClientClosed) },
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				l := &listener{Node: memory.New()}
				contendOnce(t, l)
				l.want(t, 1, 1)
				closeClient(l)
				time.Sleep(100 * time.Millisecond)
				l.want(t, 0, 1)
			})
		})
	}
}

// No goroutine waits for the next attempt, but the following calls still respect its time.
func TestRefusedSubscriptionIsNotRetriedForEachWait(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		l := &listener{Node: memory.New(), err: errNoChannels}
		for range 10 {
			contendOnce(t, l)
		}
		l.want(t, 0, 1)
		time.Sleep(10 * time.Second)
		contendOnce(t, l)
		l.want(t, 0, 2)
	})
}

// Waits that are shorter than the set-up of a connection share one subscription.
func TestSubscriptionStaysOpenWhileItConnects(t *testing.T) {
	runListeners(t, 1, func(w *locktest.World, listeners []*listener) {
		listeners[0].beginDelay = 5 * time.Second
		for range 5 {
			contendOnce(w.T, listeners[0])
		}
		listeners[0].want(t, 1, 1)
	})
}
