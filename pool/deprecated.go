package pool

import (
	"context"
	"time"
)

const (
	// Deprecated: Use [Check].
	Look = Check
	// Deprecated: Use [NameTTL].
	NameLasts = NameTTL
	// Deprecated: Use [QueueTTL].
	PlaceLasts = QueueTTL
)

// ErrDeaf is another name for ErrNoNotifications.
//
// Deprecated: Use [ErrNoNotifications].
var ErrDeaf = ErrNoNotifications

// Deprecated: Use [Forbidden].
func LineForbidden(err error) bool { return Forbidden(err) }

// Deprecated: Use [Request.Validate].
func (req Request) Check() error { return req.Validate() }

// Deprecated: Use [Request.QueueScript].
func (req Request) LineScript() (s Script, keysAndArgs []any, ok bool) {
	req.PrepareRetain() // callers of LineScript predate RetainAs
	return req.QueueScript()
}

// Deprecated: Use [Request.QueueAnswer].
func (req Request) LineAnswer(reply any) (Answer, error) { return req.QueueAnswer(reply) }

// Careful reports whether the request uses fencing tokens or the restart guard.
//
// Deprecated: Use [Request.NeedsFenceOrGuard], which is false for an Extend.
func (req *Request) Careful() bool {
	return req.NeedsFenceOrGuard() || req.Op == Extend && req.Fence > 0
}

// A Marker is a [Registrar] that also accepts a registration as a [Mark]. A Locker calls only Register.
//
// Deprecated: Use [Registrar].
type Marker interface {
	Registrar

	// Mark has the same effect and results as Register.
	Mark(ctx context.Context, m Mark) (Marks, error)
}

// A Mark is a [Registration] whose TTL is named Lasts.
//
// Deprecated: Use [Registration].
type Mark struct {
	Name          string
	Known         bool
	Configuration string
	Lasts         time.Duration
	Timeout       time.Duration
}

// Marks is another name for Registrations.
//
// Deprecated: Use [Registrations].
type Marks = Registrations

var _ Marker = (*Redis)(nil)

// Deprecated: Use [Redis.Register].
func (r *Redis) Mark(ctx context.Context, m Mark) (Marks, error) {
	return r.Register(ctx, Registration{
		Name: m.Name, Known: m.Known, Configuration: m.Configuration, TTL: m.Lasts, Timeout: m.Timeout,
	})
}

// Deprecated: Use [Redis.ForceRelease].
func (r *Redis) Seize(
	ctx context.Context, timeout time.Duration, name, owner, value string, longer time.Duration,
) (Answer, error) {
	return r.ForceRelease(ctx, timeout, name, owner, value, longer)
}

// Forget deletes the key, the wait queue and the token counter of a lock, even if a client holds the lock. Other
// keys of version 0.1.0 remain until they expire. The timeout has the same meaning as in a [Request].
//
// Deprecated: Use [Redis.DryRun] to test a lock without leaving keys, or [Redis.ForceRelease] to end a lock safely.
func (r *Redis) Forget(ctx context.Context, timeout time.Duration, name string) error {
	keys := []any{name}
	if HasHelperKeys(name) {
		keys = append(keys, helperKey(name, queueKind))
	}
	if CanFence(name) {
		keys = append(keys, counterKey(name))
	}
	// A wrapper of the client might change keys only in SET and in scripts. A plain DEL would then delete other keys.
	command := append([]any{"EVAL", "return redis.call('DEL', (table.unpack or unpack)(KEYS))", int64(len(keys))}, keys...)
	c := conversation{redis: r, ctx: ctx, start: time.Now(), Request: Request{Timeout: timeout}}
	_, err := c.do(command...)
	return err
}
