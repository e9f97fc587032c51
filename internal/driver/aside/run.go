package aside

import (
	"context"
	"time"
)

// Run calls the "call" function in a separate goroutine and returns its result. If ctx is done first, Run returns
// ctx.Err and leaves the goroutine running. When the call eventually returns, the goroutine passes the returned value
// to the "late" function.
func Run[T any](ctx context.Context, call func() (T, error), late func(T)) (T, error) {
	f := &function[T]{call: call, late: late}
	f.Spawn(time.Now(), f)
	if !f.WaitFor(ctx, Forever) && f.Abandon() {
		var none T
		return none, ctx.Err()
	}
	return f.value, f.err
}

// A function is the Task of [Run].
type function[T any] struct {
	Goroutine
	call  func() (T, error)
	late  func(T)
	value T
	err   error
}

func (f *function[T]) Run()  { f.value, f.err = f.call() }
func (f *function[T]) Late() { f.late(f.value) }
