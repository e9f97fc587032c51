package rueidis

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

var acquire = []any{"SET", "name", "value", "NX", "PX", int64(1000)}

// onlyDo returns a method of a client that lacks DoMulti and Dedicate, so it cannot close a connection. Commands fail with
// the given errors, and succeed afterwards.
func onlyDo(errs ...error) func(context.Context, []any, bool) (any, error) {
	return func(_ context.Context, _ []any, last bool) (any, error) {
		if last {
			panic("unexpected call")
		}
		if len(errs) == 0 {
			return "OK", nil
		}
		err := errs[0]
		errs = errs[1:]
		return nil, err
	}
}

func TestLeavingAReplicaWithOnlyDo(t *testing.T) {
	const readOnly = reply("READONLY You can't write against a read only replica.")
	c := newCommander(Client{ID: new(int), Do: onlyDo(readOnly), DoBlocking: onlyDo()})
	if got, _, err := c.Do(t.Context(), 0, acquire...); got != "OK" {
		t.Errorf("a new master: got %v, %v, want OK", got, err)
	}
	c = newCommander(Client{ID: new(int), Do: onlyDo(readOnly), DoBlocking: onlyDo(readOnly)})
	if _, _, err := c.Do(t.Context(), 0, acquire...); !driver.ReadOnly(err) {
		t.Errorf("no master: got %v, want READONLY", err)
	}
}

func TestDetourWithOnlyDo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommander(Client{ID: new(int), DoBlocking: onlyDo()})
		if got, _, err := c.Detour().Do(t.Context(), 0, acquire...); got != "OK" {
			t.Errorf("got %v, %v, want OK", got, err)
		}
		time.Sleep(time.Minute) // the spare connection is due to be closed
	})
}

func TestBatchWithOnlyDo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		batches := 0
		c := driver.Batching(newCommander(Client{
			ID: new(int),
			Do: func(context.Context, []any, bool) (any, error) {
				time.Sleep(time.Second)
				return "OK", nil
			},
			DoAll: func(context.Context, [][]any) []driver.Result {
				batches++
				panic("unexpected call")
			},
		}), new(driver.State))
		go c.Do(t.Context(), time.Minute, acquire...) // only a second call joins a batch
		synctest.Wait()
		if got, resent, err := c.Do(t.Context(), time.Minute, acquire...); got != "OK" || resent || batches != 1 {
			t.Errorf("got %v, %v, resent %v after %d batches, want OK, not resent, after 1 batch", got, err, resent, batches)
		}
	})
}

// A result is like the results of an adapter's methods.
type result[T any] struct{ value T }

func (r result[T]) Result() (T, error) { return r.value, nil }

// A partialAdapter implements only SetNX.
type partialAdapter struct{ adapterMethods }

type adapterMethods interface {
	Set(context.Context, string, any, time.Duration) result[string]
	Eval(context.Context, string, []string, ...any) result[any]
	EvalSha(context.Context, string, []string, ...any) result[any]
	Get(context.Context, string) result[string]
	PTTL(context.Context, string) result[time.Duration]
}

func (partialAdapter) SetNX(context.Context, string, any, time.Duration) result[bool] {
	return result[bool]{true}
}

func TestPartialAdapter(t *testing.T) {
	panics := func(context.Context, []any, bool) (any, error) { panic("unexpected call") }
	for name, node := range map[string]pool.Pool{"no client": nil, "a mock": NewNode(Client{ID: new(int), Do: panics})} {
		c := Through(partialAdapter{}, node).(*driver.Node).Commander().(*commander)
		if got, _, err := c.Do(t.Context(), 0, acquire...); got != "OK" {
			t.Errorf("%s: got %v, %v, want OK", name, got, err)
		}
		if _, _, err := c.Do(t.Context(), 0, "INFO"); !errors.Is(err, protocol.ErrUnsupported) {
			t.Errorf("%s: INFO: got %v, want ErrUnsupported", name, err)
		}
		call := &driver.ClientCall{Outgoing: driver.Outgoing{Args: []any{"EVAL", "return 0", int64(0)}}}
		if driver.Try(func() { c.attempt(t.Context(), c.client.Do, call) }) {
			t.Errorf("%s: got no panic, want that of Eval", name)
		}
	}
}
