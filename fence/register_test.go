package fence_test

import (
	"errors"
	"math/rand/v2"
	"sync"
	"testing"

	"github.com/redlatch/redlatch/fence"
)

// wantStale checks that err is a StaleError with the given tokens.
func wantStale(t *testing.T, err error, late, highest uint64) {
	t.Helper()
	var stale *fence.StaleError
	if !errors.Is(err, fence.ErrStale) || !errors.As(err, &stale) {
		t.Fatalf("got %v, want an error that matches ErrStale", err)
	}
	if stale.Fence != late || stale.Highest != highest {
		t.Errorf("got the tokens %d and %d, want %d and %d", stale.Fence, stale.Highest, late, highest)
	}
}

func TestRegister(t *testing.T) {
	var r fence.Register
	wrote := 0
	write := func() error { wrote++; return nil }
	if err := r.Do(0, write); !errors.Is(err, fence.ErrNone) || wrote != 0 {
		t.Errorf("without a token: got %v and %d writes, want ErrNone and no write", err, wrote)
	}
	for _, n := range []uint64{1, 1, 5, 5} {
		if err := r.Do(n, write); err != nil {
			t.Errorf("token %d: %v", n, err)
		}
	}
	wantStale(t, r.Do(4, write), 4, 5)
	wantStale(t, r.Check(1), 1, 5)
	if wrote != 4 || r.Highest() != 5 {
		t.Errorf("got %d writes and the greatest token %d, want 4 and 5", wrote, r.Highest())
	}
	failure := errors.New("failure")
	if err := r.Do(7, func() error { return failure }); err != failure {
		t.Errorf("got %v, want the error of the write", err)
	}
	wantStale(t, r.Check(6), 6, 7)
	if err := r.Check(1<<64 - 1); err != nil {
		t.Errorf("greatest possible token: %v", err)
	}
}

// If several goroutines write at the same time, the tokens of their writes never decrease.
func TestRegisterConcurrently(t *testing.T) {
	var r fence.Register
	var written []uint64
	var group sync.WaitGroup
	for range 8 {
		group.Go(func() {
			for range 1000 {
				n := 1 + rand.Uint64N(1000)
				err := r.Do(n, func() error { written = append(written, n); return nil })
				if err != nil && !errors.Is(err, fence.ErrStale) {
					t.Error(err)
				}
			}
		})
	}
	group.Wait()
	for i, n := range written[1:] {
		if n < written[i] {
			t.Fatalf("token %d has written after token %d", n, written[i])
		}
	}
}
