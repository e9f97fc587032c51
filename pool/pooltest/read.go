package pooltest

import (
	"context"
	"sync"

	"github.com/redlatch/redlatch/pool"
)

var _ pool.Reader = (*Faulty)(nil)

// Read implements [pool.Reader]. It has the same faults as Ask, but [Faulty.Requests] does not report it.
func (f *Faulty) Read(ctx context.Context, req pool.Request) (pool.Entry, error) {
	reader, ok := f.inner.(pool.Reader)
	if !ok {
		return pool.Entry{}, pool.ErrNoReader
	}
	var entry pool.Entry
	_, err := f.send(ctx, req, func() (err error) {
		entry, err = reader.Read(context.Background(), req)
		return err
	})
	if err != nil {
		return pool.Entry{}, err
	}
	return entry, nil
}

// Scan implements [pool.Reader]. For the faults, the whole scan counts as one request.
func (f *Faulty) Scan(ctx context.Context, req pool.Request, page func([]pool.Entry)) error {
	reader, ok := f.inner.(pool.Reader)
	if !ok {
		return pool.ErrNoReader
	}
	var mu sync.Mutex
	var all []pool.Entry
	_, err := f.send(ctx, req, func() error {
		return reader.Scan(context.Background(), req, func(entries []pool.Entry) {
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
