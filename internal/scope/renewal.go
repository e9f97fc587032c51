package scope

import "context"

type renewalKey struct{}

// ForRenewals returns the context for the commands that renew a held lock in the background.
func ForRenewals(ctx context.Context) context.Context {
	return context.WithValue(ctx, renewalKey{}, true)
}

// IsRenewal reports whether ctx is derived from a result of [ForRenewals].
func IsRenewal(ctx context.Context) bool { return ctx.Value(renewalKey{}) != nil }
