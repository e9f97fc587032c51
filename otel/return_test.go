package otel_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"
	"unsafe"

	"go.opentelemetry.io/otel/attribute"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/otel"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/memory"
)

// A request is a context that a web framework reuses after the handler has returned.
type request struct {
	context.Context
	t        *testing.T
	returned atomic.Bool
}

func (r *request) Value(key any) any {
	if r.returned.Load() {
		r.t.Errorf("the key %T is read after the handler has returned", key)
	}
	return nil
}

func TestExpiredLockReadsNoContext(t *testing.T) {
	onOneAndThree(t, func(w *world, l *redlatch.Locker) {
		r := &request{Context: context.Background(), t: w.T}
		if err := l.NewMutex("cooldown", redlatch.WithExpiry(8*time.Second)).TryLock(r); err != nil {
			w.Fatal(err)
		}
		r.returned.Store(true)
		time.Sleep(time.Minute)
		w.wantIdle("expired")
	})
}

func TestAttributesAreCopied(t *testing.T) {
	request := []byte("billing")
	group := unsafe.String(unsafe.SliceData(request), len(request)) // like a string of Fiber
	option := otel.WithAttributes(attribute.String("group", group))
	copy(request, "another")
	inWorld(t, []pool.Pool{memory.New()}, []otel.Option{option}, func(w *world) {
		if err := w.locker.NewMutex("job", w.hooks).TryLock(w.Context()); err != nil {
			w.Fatal(err)
		}
		if got := w.series(); got["held{group=billing}"] != "1" {
			w.Errorf("got %v, want a held lock of the group billing", got)
		}
	})
}
