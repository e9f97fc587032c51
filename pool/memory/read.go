package memory

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
)

var _ protocol.Reader = (*Node)(nil)

// Read is called by a Locker. It returns immediately.
func (n *Node) Read(ctx context.Context, req protocol.Request) (protocol.Entry, error) {
	if err := answers(ctx); err != nil {
		return protocol.Entry{}, err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.entry(req.Name, time.Now()), nil
}

// Scan is called by a Locker. It reports all entries in one page.
func (n *Node) Scan(ctx context.Context, req protocol.Request, page func([]protocol.Entry)) error {
	if err := answers(ctx); err != nil {
		return err
	}
	var entries []protocol.Entry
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
func (n *Node) entry(name string, now time.Time) protocol.Entry {
	k, found := n.find(name, now)
	if !found {
		return protocol.Entry{Name: name}
	}
	return protocol.Entry{
		Name: name, Held: true, Value: k.value, TTL: max(k.left(now), time.Millisecond), Waiting: len(n.queues[name]),
		Readers: protocol.NewReaderIDs(slices.Sorted(maps.Keys(k.readers))),
	}
}
