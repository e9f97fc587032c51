package proof_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/redsync"
)

// These tests call the methods of Mutex.Redlatch, which keep the options of redsync.

func TestRedlatchLockEndsAtItsFirstLimit(t *testing.T) {
	const s, deadline = time.Second, 50500 * time.Millisecond // between two tries
	maxWait := func(d time.Duration) redsync.Option { return redsync.WithRedlatch(redlatch.WithMaxWait(d)) }
	growing := redsync.WithRetryDelayFunc(func(tries int) time.Duration { return time.Duration(tries) * s })
	for limit, test := range map[string]struct {
		options []redsync.Option
		after   time.Duration
	}{
		"the default tries":  {nil, 31 * s},
		"one try":            {[]redsync.Option{redsync.WithTries(1)}, 0},
		"growing delays":     {[]redsync.Option{redsync.WithTries(4), growing}, 6 * s},
		"the context":        {[]redsync.Option{redsync.WithTries(1000)}, deadline},
		"no wait":            {[]redsync.Option{maxWait(0)}, 0},
		"tries, then a wait": {[]redsync.Option{redsync.WithTries(3), maxWait(10 * s)}, 2 * s},
		"a wait, then tries": {[]redsync.Option{redsync.WithTries(9), maxWait(2 * s)}, 2 * s},
	} {
		t.Run(limit, func(t *testing.T) {
			inWorld(t, 1, func(w *world) {
				w.take(0)
				m := w.rs.NewMutex(name, slices.Concat([]redsync.Option{redsync.WithRetryDelay(s)}, test.options)...)
				ctx, cancel := context.WithTimeout(w.Context(), deadline)
				defer cancel()
				start := time.Now()
				err := m.Redlatch().Lock(ctx)
				if took := time.Since(start); !errors.Is(err, redlatch.ErrTaken) || took != test.after {
					w.Errorf("got %v after %v, want ErrTaken after %v", err, took, test.after)
				}
			})
		})
	}
}

func TestRedlatchGeneratesOneValueForEachCall(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		inWorld(t, nodes, func(w *world) {
			calls := 0
			m := w.rs.NewMutex(name, redsync.WithTries(1000), redsync.WithGenValueFunc(func() (string, error) {
				calls++
				return "worker", nil
			})).Redlatch()
			w.take(w.all()...)
			if err := m.TryLock(w.Context()); !errors.Is(err, redlatch.ErrTaken) || calls != 1 {
				w.Errorf("TryLock: got %v and %d values, want ErrTaken and one value", err, calls)
			}
			if err := m.Lock(w.Context()); err != nil || calls != 2 || m.Value() != "worker" { // waits until the other key expires
				w.Errorf("Lock: got %v, %d values in all, and the value %q; want the second generated value", err, calls, m.Value())
			}
			if err := errors.Join(m.Extend(w.Context()), m.Unlock(w.Context())); err != nil {
				w.Error(err)
			}
		})
	}
}

func TestRedlatchReturnsTheErrorOfTheGenerator(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		broken := errors.New("no value")
		m := w.rs.NewMutex(name, redsync.WithGenValueFunc(func() (string, error) { return "", broken })).Redlatch()
		for _, err := range []error{m.Lock(w.Context()), m.TryLock(w.Context())} {
			if !errors.Is(err, broken) {
				w.Errorf("got %v, want %v", err, broken)
			}
		}
		if sent := w.faulty[0].Requests(); len(sent) > 0 {
			w.Errorf("got the requests %+v, want none", sent)
		}
	})
}

func TestRedlatchExtendSetsALostKeyAgain(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		m := w.lock(redsync.WithSetNXOnExtend()).Redlatch()
		w.nodes[0].Clear()
		if err := m.Extend(w.Context()); err != nil || w.nodes[0].Keys()[name] != m.Value() {
			w.Errorf("got %v and the keys %q, want the key of the lock", err, w.nodes[0].Keys())
		}
	})
}

func TestRedlatchSendsOneAcquireForEachTryOfAGeneratedValue(t *testing.T) {
	for _, tries := range []int{1, 3} {
		inWorld(t, 1, func(w *world) {
			w.take(0)
			worker := redsync.WithGenValueFunc(func() (string, error) { return "worker", nil })
			err := w.rs.NewMutex(name, worker, redsync.WithTries(tries)).Redlatch().Lock(w.Context())
			acquires := slices.DeleteFunc(w.faulty[0].Requests(), func(req protocol.Request) bool { return req.Op != protocol.Acquire })
			if !errors.Is(err, redlatch.ErrTaken) || len(acquires) != tries {
				w.Errorf("got %v after %d acquires, want ErrTaken after %d", err, len(acquires), tries)
			}
		})
	}
}
