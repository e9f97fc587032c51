package health

import "context"

type contextKey struct{}

// NewContext returns the context for a NodeFailed or NodeRecovered event. The State s is the one that all Lockers over the
// server's client share.
//
// The hooks for logs and metrics follow that State, because a discarded or idle Locker reports no recovery. The event
// cannot carry the State: programs compare events, and go-cmp panics on an unexported field.
func NewContext(ctx context.Context, s *State) context.Context {
	return context.WithValue(ctx, contextKey{}, s)
}

// FromContext returns the State that NewContext has stored. It returns nil if the program has passed the event on with
// another context.
func FromContext(ctx context.Context) *State {
	if ctx == nil {
		return nil
	}
	s, _ := ctx.Value(contextKey{}).(*State)
	return s
}
