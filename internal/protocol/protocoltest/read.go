package protocoltest

import (
	"context"
	"sync"

	"github.com/redlatch/redlatch/internal/protocol"
)

var _ protocol.Reader = (*Faulty)(nil)

// Read implements [protocol.Reader]. It has the same faults as Ask, but [Faulty.Requests] does not report it.
func (f *Faulty) Read(ctx context.Context, req protocol.Request) (protocol.Entry, error) {
	reader, ok := f.inner.(protocol.Reader)
	if !ok {
		return protocol.Entry{}, protocol.ErrNoReader
	}
	var entry protocol.Entry
	_, err := f.send(ctx, req, func() (err error) {
		entry, err = reader.Read(context.Background(), req)
		return err
	})
	if err != nil {
		return protocol.Entry{}, err
	}
	return entry, nil
}

// Scan implements [protocol.Reader]. For the faults, the whole scan counts as one request.
func (f *Faulty) Scan(ctx context.Context, req protocol.Request, page func([]protocol.Entry)) error {
	reader, ok := f.inner.(protocol.Reader)
	if !ok {
		return protocol.ErrNoReader
	}
	var mu sync.Mutex
	var all []protocol.Entry
	_, err := f.send(ctx, req, func() error {
		return reader.Scan(context.Background(), req, func(entries []protocol.Entry) {
			mu.Lock()
			defer mu.Unlock()
			all = append(all, entries...)
		})
	})
	if err == nil {
		page(all)
	}
	return err
}
