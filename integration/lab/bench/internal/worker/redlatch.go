package worker

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/lab/internal/rig/peer"
)

// HoldArgs contains the number of locks that Hold acquires, and the prefix of their names.
type HoldArgs struct {
	Prefix string
	Number int
}

// Hold runs many functions at the same time, each under its own lock, until each lock has been renewed several times.
// It returns how many locks were lost or never acquired.
func (w *Worker) Hold(m HoldArgs, lost *int) error {
	locker, err := peer.Redlatch(w.config)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	var held atomic.Int64
	expiry := w.config.Expiry
	for i := range m.Number {
		go func() {
			// Spread the renewals of all locks evenly over time.
			time.Sleep(time.Duration(i) * expiry / 3 / time.Duration(m.Number))
			locker.Do(ctx, fmt.Sprint(m.Prefix, i), func(ctx context.Context) error {
				held.Add(1)
				<-ctx.Done()
				held.Add(-1)
				return nil
			})
		}()
	}
	time.Sleep(expiry * 3 / 2)
	*lost = m.Number - int(held.Load())
	return nil
}

// Keep acquires many locks, with one goroutine for every two connections. It returns how many of the locks are still
// held two expiries after the last one was acquired.
func (w *Worker) Keep(m HoldArgs, kept *int) error {
	locker, err := peer.Redlatch(w.config)
	if err != nil {
		return err
	}
	all, errs := make([]*redlatch.Held, m.Number), make([]error, m.Number)
	goroutines := max(1, w.config.Connections/2)
	var group sync.WaitGroup
	for first := range goroutines {
		group.Go(func() {
			for i := first; i < m.Number; i += goroutines {
				all[i], errs[i] = locker.Hold(context.Background(), fmt.Sprint(m.Prefix, i))
			}
		})
	}
	group.Wait()
	if err := errors.Join(errs...); err != nil {
		return err
	}
	time.Sleep(2 * w.config.Expiry)
	for _, held := range all {
		if held.Context().Err() == nil {
			*kept++
		}
	}
	return nil
}
