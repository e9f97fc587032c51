package node_test

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/traits"
	"github.com/redlatch/redlatch/pool"
)

func TestShortDeadlineGetsPastADeadConnection(t *testing.T) {
	locktest.Run(t, 1, func(w *locktest.World) {
		c := &client{Pool: w.Faulty[0], size: 10}
		c.drop(1)
		ctx, cancel := context.WithTimeout(w.Context(), time.Second)
		defer cancel()
		w.WantWithin(600*time.Millisecond, func() { w.Must(redlatch.New(c).NewMutex(locktest.Name).Lock(ctx)) })
	})
}

// A droppingClient gives up its connection 10 ms after each of its first commands, which then fail with a timeout.
type droppingClient struct {
	pool.Pool
	multiplexes bool
	drops       int

	mu   sync.Mutex
	sent []protocol.Op // guarded by mu
}

func (c *droppingClient) Bounded() bool         { return true }
func (c *droppingClient) Traits() traits.Traits { return traits.Traits{Multiplexes: c.multiplexes} }

func (c *droppingClient) Ask(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
	c.mu.Lock()
	c.sent = append(c.sent, req.Op)
	dropped := len(c.sent) <= c.drops
	c.mu.Unlock()
	if !dropped {
		return c.Pool.Ask(ctx, req)
	}
	time.Sleep(10 * time.Millisecond)
	return protocol.Answer{}, protocol.NoAnswer(10 * time.Millisecond)
}

func (c *droppingClient) acquires() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(slices.DeleteFunc(slices.Clone(c.sent), func(op protocol.Op) bool { return op != protocol.Acquire }))
}

func TestYoungCommandOnADroppedConnection(t *testing.T) {
	for name, test := range map[string]struct {
		multiplexes bool
		drops       int
		options     []redlatch.Option
		acquires    int
		succeeds    bool
	}{
		"is sent again":                {true, 1, nil, 2, true},
		"is sent again only once":      {true, 2, nil, 2, false},
		"has a recurring value":        {true, 1, []redlatch.Option{locktest.WithOneValue()}, 1, false},
		"has a hard limit":             {true, 1, []redlatch.Option{redlatch.WithNodeTimeout(time.Second)}, 1, false},
		"has had a timeout of its own": {false, 1, nil, 1, false},
	} {
		t.Run(name, func(t *testing.T) {
			locktest.Run(t, 1, func(w *locktest.World) {
				c := &droppingClient{Pool: w.Nodes[0], multiplexes: test.multiplexes, drops: test.drops}
				err := redlatch.New(c).NewMutex(locktest.Name, test.options...).TryLock(w.Context())
				if got := c.acquires(); got != test.acquires || (err == nil) != test.succeeds {
					w.Errorf("got %d acquires and %v, want %d and success %v", got, err, test.acquires, test.succeeds)
				}
				time.Sleep(time.Minute) // the pending releases end
			})
		})
	}
}
