package asone

import (
	"context"
	"sync"
	"time"

	"github.com/redlatch/redlatch/integration/recipes"
)

// This file contains the storage that the recipes need. It answers without a network, and never fails.

// A cache is safe for concurrent use. The zero value is empty.
type cache struct {
	mu     sync.Mutex
	values map[string]string // guarded by mu
}

var _ recipes.Cache = (*cache)(nil)

func (c *cache) Get(_ context.Context, key string) (value string, found bool, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	value, found = c.values[key]
	return value, found, nil
}

func (c *cache) Set(_ context.Context, key, value string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.values == nil {
		c.values = make(map[string]string)
	}
	c.values[key] = value
	return nil
}

// A journal is safe for concurrent use. The zero value is empty.
type journal struct{ days cache }

var _ recipes.Journal = (*journal)(nil)

func (j *journal) Has(ctx context.Context, day string) (bool, error) {
	_, found, err := j.days.Get(ctx, day)
	return found, err
}

func (j *journal) Add(ctx context.Context, day string) error { return j.days.Set(ctx, day, "finished") }

// An accountPair contains the accounts of one transfer. Each of its operations needs both accounts for itself.
type accountPair struct{ from, to *resource }

var _ recipes.Accounts = accountPair{}

func (p accountPair) Balance(context.Context, string) (int, error) {
	p.useBoth()
	return 1000, nil
}

func (p accountPair) Add(context.Context, string, int) error {
	p.useBoth()
	return nil
}

func (p accountPair) useBoth() {
	p.from.enter(1)
	p.to.enter(1)
	time.Sleep(turn / 3) // a transfer has three operations
	p.to.leave(1)
	p.from.leave(1)
}
