package pooltest

//lint:file-ignore SA1019 The deprecated functions use the deprecated types of package pool.

import (
	"context"
	"testing"

	"github.com/redlatch/redlatch/pool"
)

// Deprecated: Use [WrapUnbounded].
func Deaf(p pool.Pool) *Faulty { return WrapUnbounded(p) }

// Deprecated: Use [Faulty.FailListen].
func (f *Faulty) Deafen(err error) { f.FailListen(err) }

// Deprecated: Use [Faulty.ClearRequests].
func (f *Faulty) Forget() { f.ClearRequests() }

// Deprecated: Use [Faulty.DropNotifications].
func (f *Faulty) Mute(mute bool) { f.DropNotifications(mute) }

// Deprecated: Use [Faulty.Resume].
func (f *Faulty) Thaw() { f.Resume() }

// Deprecated: Use [Proxy.DropReplies].
func (p *Proxy) Mute(mute bool) { p.DropReplies(mute) }

// Deprecated: Use [Proxy.Resume].
func (p *Proxy) Thaw() { p.Resume() }

// Deprecated: Use [RunNoNotifications].
func RunDeaf(t *testing.T, dial func(t testing.TB, addr string) pool.Pool) {
	RunNoNotifications(t, dial)
}

// Deprecated: Use [RunQueue].
func RunLine(t *testing.T, p pool.Pool) { RunQueue(t, p) }

// RunMark is like [RunRegistrar], but tests the method Mark.
//
// Deprecated: Use [RunRegistrar].
func RunMark(t *testing.T, p pool.Marker) { RunRegistrar(t, marking{p}) }

// RunMarkKnown is like [RunRegistrarKnown], but tests the method Mark.
//
// Deprecated: Use [RunRegistrarKnown].
func RunMarkKnown(t *testing.T, p pool.Marker) { RunRegistrarKnown(t, marking{p}) }

// marking passes each registration to the method Mark.
type marking struct{ pool.Marker }

func (m marking) Register(ctx context.Context, r pool.Registration) (pool.Registrations, error) {
	return m.Mark(ctx, pool.Mark{
		Name: r.Name, Known: r.Known, Configuration: r.Configuration, Lasts: r.TTL, Timeout: r.Timeout,
	})
}
