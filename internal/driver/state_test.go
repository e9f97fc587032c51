package driver_test

import (
	"context"
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// A funcClient is a client that answers each command with a function.
type funcClient struct {
	do func(ctx context.Context, args []any) (any, error)
}

func (c *funcClient) Idle() int { return 0 }

func (c *funcClient) Do(ctx context.Context, _ time.Duration, args ...any) (any, bool, error) {
	reply, err := c.do(ctx, args)
	return reply, false, err
}

func (c *funcClient) node() *driver.Node { return driver.NewNode(c, c, driver.StateOf(c), c) }

// Many nodes of one client reload the slots no more often than a single node, and send no commands of their own.
func TestNodesShareTheRecovery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var reloads, commands atomic.Int32
		client := &funcClient{func(context.Context, []any) (any, error) {
			commands.Add(1)
			time.Sleep(400 * ms)
			return nil, pool.ErrNoAnswer
		}}
		const nodes = 100
		for i := range nodes {
			n := client.node()
			n.Recovery.Reload = func(context.Context) { reloads.Add(1) }
			go n.Ask(t.Context(), protocol.Request{Op: protocol.Check, Name: "n", Value: "v", Timeout: time.Second, Detour: i%2 == 0})
		}
		time.Sleep(time.Minute)
		if reloads.Load() != 1 || commands.Load() != nodes {
			t.Errorf("got %d reloads and %d commands, want 1 and %d", reloads.Load(), commands.Load(), nodes)
		}
	})
}

// A new node does not use a wait queue that the server has just refused to another node of the client.
func TestNodesShareRefusals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		refused := 0
		client := &funcClient{func(_ context.Context, args []any) (any, error) {
			if keys, _ := driver.Script(args); keys > 1 {
				refused++
				return nil, errNoPerm
			}
			return int64(1), nil
		}}
		for range 10 {
			release := protocol.Request{Op: protocol.Release, Name: "n", Value: "v", HandOver: true}
			if a, err := client.node().Ask(t.Context(), release); a.State != protocol.Yes {
				t.Fatalf("got %v, %v", a.State, err)
			}
		}
		if refused != 1 {
			t.Errorf("the server has refused %d requests, want 1", refused)
		}
	})
}

func TestStateKeepsNoClientAlive(t *testing.T) {
	client := &funcClient{func(context.Context, []any) (any, error) { return "OK", nil }}
	client.node().Ask(t.Context(), protocol.Request{Op: protocol.Acquire, Name: "n", Value: "v", Expiry: time.Second})
	left := weak.Make(client)
	runtime.GC()
	if left.Value() != nil {
		t.Error("the client is still reachable")
	}
}
