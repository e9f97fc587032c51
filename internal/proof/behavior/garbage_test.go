package behavior_test

import (
	"context"
	"runtime"
	"sync/atomic"
	"testing"
	"time"
	"weak"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
)

type (
	requestBody [1 << 10]byte
	bodyKey     struct{}
)

// callsWithBackgroundWork contains calls that leave work for a failed node behind, such as a top-up or a pending release.
var callsWithBackgroundWork = map[string]func(ctx context.Context, w *locktest.World){
	"Lock": func(ctx context.Context, w *locktest.World) { w.Must(w.NewMutex().Lock(ctx)) },
	"Extend": func(ctx context.Context, w *locktest.World) {
		m := w.NewMutex()
		w.Must(m.Lock(ofTenant("a")))
		w.Must(m.Extend(ctx))
	},
	"Unlock": func(ctx context.Context, w *locktest.World) {
		m := w.NewMutex()
		w.Must(m.Lock(ctx))
		w.Must(m.Unlock(ctx))
	},
	"Do": func(ctx context.Context, w *locktest.World) { w.Must(w.Locker.Do(ctx, locktest.Name, noWork)) },
	"Do with a minimum hold": func(ctx context.Context, w *locktest.World) {
		w.Must(w.Locker.Do(ctx, locktest.Name, noWork, redlatch.WithMinHold(time.Hour)))
	},
	"Do with renewals": func(ctx context.Context, w *locktest.World) {
		w.Must(w.Locker.Do(ctx, locktest.Name, func(context.Context) error { time.Sleep(time.Hour); return nil }))
	},
	"Do with permits": func(ctx context.Context, w *locktest.World) {
		w.Must(w.Locker.Do(ctx, locktest.Name, noWork, redlatch.WithPermits(2)))
	},
	"DoAll": func(ctx context.Context, w *locktest.World) {
		w.Must(w.Locker.DoAll(ctx, []string{"a", "b"}, noWork))
	},
	"Lead": func(ctx context.Context, w *locktest.World) { w.Must(w.Locker.Lead(ctx, locktest.Name, noWork)) },
	"Hold": func(ctx context.Context, w *locktest.World) {
		held, err := w.Locker.Hold(ctx, locktest.Name)
		w.Must(err)
		w.Must(held.Release())
	},
	"Detach": func(ctx context.Context, w *locktest.World) {
		held, err := w.Locker.Hold(ctx, locktest.Name)
		w.Must(err)
		_, err = held.Detach()
		w.Must(err)
	},
	"failed wait": func(ctx context.Context, w *locktest.World) {
		w.Must(w.NewProcess().NewMutex("a:"+locktest.Name, redlatch.WithExpiry(time.Hour)).Lock(w.Context()))
		w.WantErr(w.NewMutex(redlatch.WithMaxWait(time.Second)).Lock(ctx), redlatch.ErrTaken)
	},
	"Status": func(ctx context.Context, w *locktest.World) { w.Locker.Status(ctx, locktest.Name) },
}

// The background work must still carry the tenant, which the pools check.
func TestFailedNodeKeepsNoFinishedRequest(t *testing.T) {
	faults := map[string]func(*protocoltest.Faulty){
		"dead": func(f *protocoltest.Faulty) { f.Refuse(locktest.ErrDown) },
		"hung": (*protocoltest.Faulty).Hang,
	}
	for state, fail := range faults {
		for name, call := range callsWithBackgroundWork {
			t.Run(state+"/"+name, func(t *testing.T) {
				locktest.Run(t, 3, func(w *locktest.World) {
					w.Locker = lockerOfTenants(w, new(atomic.Bool)).With(redlatch.WithExpiry(time.Hour), redlatch.WithHooks(func(context.Context, redlatch.Event) {}))
					fail(w.Faulty[2])
					body := finishRequest(w, call)
					time.Sleep(2 * time.Second)
					if !isCollected(body) {
						w.Error("the context of the finished call is still in memory")
					}
					runtime.KeepAlive(w.Locker)
				})
			})
		}
	}
}

// finishRequest makes the call with a context that has a body.
func finishRequest(w *locktest.World, call func(context.Context, *locktest.World)) weak.Pointer[requestBody] {
	body := new(requestBody)
	ctx, finish := context.WithCancel(context.WithValue(ofTenant("a"), bodyKey{}, body))
	defer finish()
	call(ctx, w)
	return weak.Make(body)
}

// isCollected reports whether the body becomes garbage.
func isCollected(body weak.Pointer[requestBody]) bool {
	for range 200 {
		runtime.GC()
		if body.Value() == nil {
			return true
		}
		runtime.Gosched()
	}
	return false
}
