package locking

import (
	"context"
	"slices"
	"sync"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/suite"
)

// useSeveralNames checks that a call holds all names or none, and that calls with opposite orders do not deadlock.
func (u setupUser) useSeveralNames() {
	names := []string{"h", "g", "f", "e", "d", "c", "b"}
	held, err := u.a.HoldAll(u.ctx, names)
	suite.Must(u.T, err)
	defer held.Release()
	u.wantKeys(names...)
	if u.cluster && !u.tagged && slices.ContainsFunc(u.keys(), func(keys []string) bool { return len(keys) == 0 }) {
		u.Errorf("got the keys %q, want some on each master", u.keys())
	}
	overlapping := []string{"z", "d", "a"}
	u.wantTaken("DoAll", u.b.DoAll(u.ctx, overlapping, app.NoWork, redlatch.WithNoWait()))
	u.wantKeys(names...)

	waits, done, token := make(chan struct{}), make(chan error, 1), uint64(0)
	waiting := sync.OnceFunc(func() { close(waits) })
	go func() {
		done <- u.b.DoAll(u.ctx, overlapping, func(ctx context.Context) error {
			token = redlatch.FenceOf(ctx, "d")
			return nil
		}, redlatch.WithHooks(func(_ context.Context, e redlatch.Event) {
			if e.Kind == redlatch.Waiting && e.Name == "d" {
				waiting()
			}
		}))
	}()
	select {
	case <-waits:
	case err := <-done:
		u.Fatalf("DoAll: got %v, want it to wait", err)
	}
	suite.Must(u.T, u.a.Do(u.ctx, "z", app.NoWork)) // the waiting call does not keep a later name
	suite.Must(u.T, held.Release())
	suite.Must(u.T, <-done)
	u.wantGreaterToken(token, redlatch.FenceOf(held.Context(), "d"))

	var accounts [3]sync.Mutex
	u.crowd(4, func(i int, l *redlatch.Locker) error {
		from, to := []int{0, 1, 1, 2}[i], []int{1, 0, 2, 0}[i]
		return l.DoAll(u.ctx, []string{names[from], names[to]}, func(context.Context) error {
			return exclusively(&accounts[from], &accounts[to])
		})
	})
}
