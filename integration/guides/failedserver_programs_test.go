package guides

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/recipes"
)

// This file contains the programs of TestRecipesBesideAFailedServer. Each program reports two holders to t, and returns
// its other wrong results.

// placeOrders sends simultaneous requests for one cart. The orders must not overlap, and no request may report an outage.
func placeOrders(t *testing.T, replicas []*redlatch.Locker) error {
	ctx := suite.Context(t)
	var cart app.Catalog
	var placed atomic.Int32
	placeOrder := func(ctx context.Context, _ string) error {
		if err := cart.Write(ctx); err != nil {
			t.Error(err)
		}
		placed.Add(1)
		return nil
	}
	err := suite.Concurrently(5*len(replicas), func(i int) error {
		request := httptest.NewRequestWithContext(ctx, http.MethodPost, "/", nil)
		request.SetPathValue("cart", "7")
		response := httptest.NewRecorder()
		recipes.CheckOut(replicas[i%len(replicas)], placeOrder)(response, request)
		switch response.Code {
		case http.StatusNoContent, http.StatusConflict: // on a busy machine, a request can use up its time to wait
			return nil
		}
		return fmt.Errorf("got status %d, want 204 or 409", response.Code)
	})
	if err == nil && placed.Load() == 0 {
		return errors.New("got no order, want at least one")
	}
	return err
}

// runTicks lets all replicas begin a cron job at the same moment. One must run each tick, and all must return nil.
func runTicks(t *testing.T, replicas []*redlatch.Locker) error {
	for tick := range 8 {
		ctx := suite.Context(t)
		ownLock := redlatch.WithPrefix(fmt.Sprintf("%s:%d:", t.Name(), tick))
		var runs atomic.Int32
		job := func(context.Context) error {
			if runs.Add(1) > 1 {
				t.Errorf("tick %d has run again, want one run", tick)
			}
			return nil
		}
		err := suite.Concurrently(len(replicas), func(i int) error {
			return recipes.CleanUp(ctx, replicas[i].With(ownLock), job)
		})
		if err != nil {
			return err
		}
		if runs.Load() == 0 {
			return fmt.Errorf("tick %d has not run, want one run", tick)
		}
	}
	return nil
}

// missCache lets many requests miss the same entry. One must compute the value, and all must receive it.
func missCache(t *testing.T, replicas []*redlatch.Locker) error {
	var values sharedCache
	for entry := range 3 {
		ctx := suite.Context(t)
		key := strconv.Itoa(entry)
		var computations atomic.Int32
		compute := func(context.Context) (string, error) {
			if computations.Add(1) > 1 {
				t.Errorf("entry %s was computed again, want one computation", key)
			}
			// The recipe waits for 100 ms at a time. After twice that time, the release meets the others' last tries.
			time.Sleep(200 * time.Millisecond)
			return "value", nil
		}
		err := suite.Concurrently(10*len(replicas), func(i int) error {
			value, err := recipes.Cached(ctx, replicas[i%len(replicas)], &values, key, compute)
			if err == nil && value != "value" {
				return fmt.Errorf("got %q, want the computed value", value)
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// A sharedCache is a [recipes.Cache]. The zero value is empty.
type sharedCache struct {
	mu     sync.Mutex
	values map[string]string // guarded by mu
}

func (c *sharedCache) Get(_ context.Context, key string) (value string, found bool, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	value, found = c.values[key]
	return value, found, nil
}

func (c *sharedCache) Set(_ context.Context, key, value string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.values == nil {
		c.values = make(map[string]string)
	}
	c.values[key] = value
	return nil
}

// leadInTurn makes all replicas candidates at once. Each leader resigns when another replica has looked it up, so Run returns
// nil in all replicas only if each leader has a successor.
func leadInTurn(t *testing.T, replicas []*redlatch.Locker) error {
	ctx := suite.Context(t)
	var leaders atomic.Int32
	return suite.Concurrently(len(replicas), func(i int) error {
		address := "replica-" + strconv.Itoa(i)
		neighbor := replicas[(i+1)%len(replicas)]
		var candidate recipes.Leader
		return candidate.Run(ctx, replicas[i].With(redlatch.WithOwner(address)), func(ctx context.Context) error {
			defer leaders.Add(-1)
			if n := leaders.Add(1); n > 1 {
				t.Errorf("got %d leaders, want one", n)
			}
			var found string
			recipes.FindLeader(ctx, neighbor, func(leader string) { found = leader })
			if found != address {
				return fmt.Errorf("got the leader %q, want %q", found, address)
			}
			return nil
		})
	})
}
