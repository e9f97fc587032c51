package behavior_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool"
)

type (
	tenantKey struct{}
	spanKey   struct{}
)

func ofTenant(name string) context.Context {
	return context.WithValue(context.Background(), tenantKey{}, name)
}

func withSpan(ctx context.Context) context.Context {
	return context.WithValue(ctx, spanKey{}, new(int))
}

// A tenantPool stands for a client with three hooks: a circuit breaker, tracing, and the tenant as a key prefix.
type tenantPool struct {
	*protocoltest.Faulty
	t         *testing.T
	registrar protocol.Registrar
	open      *atomic.Bool // the circuit breaker refuses all commands
}

func (p *tenantPool) tenant(ctx context.Context, command string) string {
	ctx.Value(spanKey{})
	tenant, ok := ctx.Value(tenantKey{}).(string)
	if !ok {
		p.t.Errorf("%s has no tenant", command)
	}
	return tenant
}

func (p *tenantPool) Ask(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
	if p.open.Load() {
		return protocol.Answer{}, protocol.NotSent(locktest.ErrDown)
	}
	req.Name = p.tenant(ctx, req.Op.String()) + ":" + req.Name
	return p.Faulty.Ask(ctx, req)
}

func (p *tenantPool) Listen(ctx context.Context, inbox string, up func(), handed func(string)) error {
	p.tenant(ctx, "the subscription")
	return p.Faulty.Listen(ctx, inbox, up, handed)
}

func (p *tenantPool) Register(ctx context.Context, r protocol.Registration) (protocol.Registrations, error) {
	p.tenant(ctx, "the registration")
	return p.registrar.Register(ctx, r)
}

// lockerOfTenants returns a Locker with a tenantPool for each node.
func lockerOfTenants(w *locktest.World, open *atomic.Bool) *redlatch.Locker {
	var pools []pool.Pool
	for i, faulty := range w.Faulty {
		pools = append(pools, &tenantPool{faulty, w.T, w.Nodes[i], open})
	}
	return redlatch.New(pools...)
}

func runTenants(t *testing.T, f func(w *locktest.World, open *atomic.Bool)) {
	locktest.RunEach(t, []int{1, 3}, func(w *locktest.World) {
		var open atomic.Bool
		w.Locker = lockerOfTenants(w, &open)
		f(w, &open)
		w.Must(w.Locker.Close(context.Background()))
	})
}

func TestTenantDoesNotWaitForAnotherTenant(t *testing.T) {
	runTenants(t, func(w *locktest.World, _ *atomic.Bool) {
		start := func(tenant string) *locktest.Waiter {
			return w.StartLockContext(ofTenant(tenant), w.NewMutex(locktest.LongExpiry...))
		}
		a1, a2, b1, b2 := start("a"), start("a"), start("b"), start("b")
		w.WantHolder([]*locktest.Waiter{b1, b2, a2}, 0)
		time.Sleep(time.Second)
		w.Must(b1.Unlock(ofTenant("b")))
		w.WantHolder([]*locktest.Waiter{b2, a2}, 0)
		w.Must(a1.Unlock(ofTenant("a")))
		w.WantHolder([]*locktest.Waiter{a2}, 0)
	})
}

// Both tenants begin to wait before any command has reached the hook that reads the tenant.
func TestTenantsThatWaitBehindACircuitBreaker(t *testing.T) {
	runTenants(t, func(w *locktest.World, open *atomic.Bool) {
		w.Must(w.NewProcess().NewMutex("a:" + locktest.Name).Lock(w.Context()))
		open.Store(true)
		a, b := w.StartLockContext(ofTenant("a"), w.NewMutex()), w.StartLockContext(ofTenant("b"), w.NewMutex())
		open.Store(false)
		time.Sleep(time.Second)
		w.WantHolder([]*locktest.Waiter{a, b}, 1)
	})
}

func TestTracedGoroutinesShareAQueue(t *testing.T) {
	runTenants(t, func(w *locktest.World, _ *atomic.Bool) {
		var all []*locktest.Waiter
		for range 50 {
			all = append(all, w.StartLockContext(withSpan(ofTenant("a")), w.NewMutex(locktest.LongExpiry...)))
		}
		for ; len(all) > 0; all = all[1:] {
			time.Sleep(time.Second)
			w.WantHolder(all, 0)
			if queue := w.Nodes[0].Queues()["a:"+locktest.Name]; len(queue) > 1 {
				w.Errorf("%d goroutines are in the server's queue, want 1", len(queue))
			}
			w.Must(all[0].Unlock(ofTenant("a")))
		}
	})
}

func TestErrorDoesNotDescribeAnotherTenantsLock(t *testing.T) {
	runTenants(t, func(w *locktest.World, _ *atomic.Bool) {
		for _, tenant := range []string{"a", "a", "b"} {
			w.StartLockContext(ofTenant(tenant), w.NewMutex(redlatch.WithOwner("pod-"+tenant)))
		}
		err := w.NewMutex(redlatch.WithMaxWait(time.Second)).Lock(ofTenant("b"))
		if w.WantErr(err, redlatch.ErrTaken); !strings.Contains(err.Error(), "pod-b") {
			w.Errorf("got %q, want the holder pod-b", err)
		}
	})
}

func TestNestedLocksOfTwoTenants(t *testing.T) {
	runTenants(t, func(w *locktest.World, _ *atomic.Bool) {
		work := func(context.Context) error { return nil }
		w.Must(w.Locker.Do(ofTenant("a"), "job", func(ctx context.Context) error {
			w.WantErr(w.Locker.Do(ctx, "job", work), redlatch.ErrConfig)
			w.WantErr(w.Locker.Do(withSpan(ctx), "job", work), redlatch.ErrConfig)
			return w.Locker.Do(context.WithValue(ctx, tenantKey{}, "b"), "job", work)
		}))
	})
}

var constantValue = locktest.WithGenValueFunc(func() (string, error) { return "host", nil })

// Renewals, probes and pending releases reach the key of their tenant.
func TestBackgroundCommandsHaveTheTenant(t *testing.T) {
	runTenants(t, func(w *locktest.World, _ *atomic.Bool) {
		var all []*redlatch.Held
		for _, tenant := range []string{"a", "b", "c"} {
			held, err := w.Locker.Hold(ofTenant(tenant), "job")
			w.Must(err)
			all = append(all, held)
		}
		w.Faulty[0].LoseReplies(3)
		time.Sleep(2 * time.Minute)
		w.Faulty[0].Refuse(locktest.ErrDown)
		for _, held := range all {
			w.Must(held.Context().Err())
			held.Release()
		}
		synctest.Wait()
		w.Faulty[0].Refuse(nil)
		time.Sleep(time.Second)
		if keys := w.Nodes[0].Keys(); len(keys) > 0 {
			w.Errorf("got the keys %q, want none", keys)
		}
	})
}

func TestTenantsWithOneValueKeepTheirLocks(t *testing.T) {
	runTenants(t, func(w *locktest.World, open *atomic.Bool) {
		a, b := w.NewMutex(constantValue), w.NewMutex(constantValue)
		w.Must(a.Lock(ofTenant("a")))
		w.LoseData(w.Nodes)
		open.Store(true)
		w.WantErr(a.Unlock(ofTenant("a")), redlatch.ErrNotReleased)
		synctest.Wait()
		open.Store(false)
		w.Must(a.Lock(ofTenant("a")))
		synctest.Wait()
		w.Must(b.Lock(ofTenant("b")))
		w.Must(b.Unlock(ofTenant("b")))
		time.Sleep(2 * time.Second)
		w.Must(a.Extend(ofTenant("a")))
	})
}
