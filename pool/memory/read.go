package memory

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/redlatch/redlatch/pool"
)

var _ pool.Reader = (*Node)(nil)

// Read implements [pool.Reader]. It returns immediately.
func (n *Node) Read(ctx context.Context, req pool.Request) (pool.Entry, error) {
	if err := answers(ctx); err != nil {
		return pool.Entry{}, err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.entry(req.Name, time.Now()), nil
}

// Scan implements [pool.Reader]. It reports all entries in one page.
func (n *Node) Scan(ctx context.Context, req pool.Request, page func([]pool.Entry)) error {
	if err := answers(ctx); err != nil {
		return err
	}
	var entries []pool.Entry
	n.mu.Lock()
	now := time.Now()
	for name := range n.keys {
		if e := n.entry(name, now); e.Held && strings.HasPrefix(name, req.Name) {
			if e.Waiting == 0 {
				e.Waiting = len(n.permits[name].Waiting)
			}
			entries = append(entries, e)
		}
	}
	n.mu.Unlock()
	page(entries)
	return nil
}

// entry returns the entry of a lock. The caller holds mu.
func (n *Node) entry(name string, now time.Time) pool.Entry {
	k, found := n.find(name, now)
	if !found {
		return pool.Entry{Name: name}
	}
	return pool.Entry{
		Name: name, Held: true, Value: k.value, TTL: max(k.left(now), time.Millisecond), Waiting: len(n.queues[name]),
		Readers: pool.NewReaderIDs(slices.Sorted(maps.Keys(k.readers))),
	}
}
