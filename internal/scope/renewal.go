package scope

import "context"

type renewalKey struct{}

// A renewal is the value for renewalKey.
type renewal uint8

const (
	ordinary renewal = iota
	overdue
)

// ForRenewals returns the context for the commands that renew a held lock in the background.
func ForRenewals(ctx context.Context) context.Context {
	return context.WithValue(ctx, renewalKey{}, ordinary)
}

// ForOverdueRenewal is like [ForRenewals], for a renewal that has no time to wait for a connection twice.
func ForOverdueRenewal(ctx context.Context) context.Context {
	return context.WithValue(ctx, renewalKey{}, overdue)
}

// IsRenewal reports whether ctx is derived from a result of [ForRenewals] or [ForOverdueRenewal].
func IsRenewal(ctx context.Context) bool { return ctx.Value(renewalKey{}) != nil }

// IsOverdueRenewal reports whether ctx is derived from a result of [ForOverdueRenewal].
func IsOverdueRenewal(ctx context.Context) bool { return ctx.Value(renewalKey{}) == overdue }
