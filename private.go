package redlatch

import (
	"context"

	"github.com/redlatch/redlatch/internal/lock/lease"
	"github.com/redlatch/redlatch/internal/private"
)

// handle is embedded in Mutex. With this name, the field is unexported.
type handle = private.Handle

// A privateMutex is a Mutex with the methods of [private.Mutex].
type privateMutex Mutex

// mutexOf returns the Mutex to which an option is being applied.
func mutexOf(p private.Mutex) *Mutex { return (*Mutex)(p.(*privateMutex)) }

func (p *privateMutex) Public() private.Public { return (*Mutex)(p) }
func (p *privateMutex) Name() string           { return p.name }
func (p *privateMutex) Key() string            { return p.engine.Key }
func (p *privateMutex) Terms() *lease.Terms    { return &p.terms }

func (p *privateMutex) Valid(ctx context.Context) error { return mutexOf(p).valid(ctx) }

func (p *privateMutex) Extend(ctx context.Context) error {
	return mutexOf(p).extendCall(ctx, lease.ByServers)
}

func (p *privateMutex) Reacquire(ctx context.Context, lost error) error {
	return mutexOf(p).reacquire(ctx, lost)
}

func (p *privateMutex) Abandon(ctx context.Context) {
	m := mutexOf(p)
	call := m.locker.begin(ctx)
	defer call.End()
	m.releaseAndReport(call, m.current(), lease.Ending{})
}

func (p *privateMutex) AsJob() { asJob(p) }

func (p *privateMutex) AwaitRetention(ctx context.Context) bool {
	return mutexOf(p).current().Lease.AwaitRetention(ctx)
}

func (p *privateMutex) Apply(option func(private.Mutex)) {
	m := mutexOf(p)
	if option == nil {
		option = invalidOption(badConfig("an option is nil"))
	}
	if m.mustRelease() && !m.canReleaseWith(option) {
		option = refuse
	}
	m.configure(option)
}

// mustRelease reports whether m has a valid lock, and has not begun to release it.
func (m *Mutex) mustRelease() bool {
	return m.terms.Machine.Now().Before(m.Until()) && !m.current().Lease.Ended()
}

// canReleaseWith reports whether Unlock would still delete the same key after the option was applied to m.
func (m *Mutex) canReleaseWith(option Option) bool {
	locker := Locker{servers: m.locker, defaults: m.lockOptions}
	trial := locker.NewMutex(m.name, option)
	return trial.err == nil && !trial.terms.Shared && trial.engine.Key == m.engine.Key
}

// refuse takes the place of an option that would keep a held lock from being released.
func refuse(p private.Mutex) {
	mutexOf(p).refused = badConfig("Apply has refused an option that would prevent the release of the held lock: pass that option to NewMutex")
}
