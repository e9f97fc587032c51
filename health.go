package redlatch

import (
	"context"
	"weak"

	"github.com/redlatch/redlatch/internal/health"
)

// A NodeHealth tells a [Hook] whether a server still fails. Events alone cannot tell that, because a discarded or idle Locker
// reports no recovery. All Lockers over one Redis client have equal NodeHealths (==) for its server.
type NodeHealth struct{ state weak.Pointer[health.State] }

// NodeHealthOf returns the health of the server that a [NodeFailed] or [NodeRecovered] event is about. Pass the context that
// the hook has received with the event. For any other context, the second result is false.
func NodeHealthOf(ctx context.Context) (NodeHealth, bool) {
	state := health.FromContext(ctx)
	return NodeHealth{weak.Make(state)}, state != nil
}

// Failing reports whether the server fails at present, without sending a command. After the Redis client has been garbage
// collected, both results are false.
func (h NodeHealth) Failing() (failing, known bool) {
	state := h.state.Value()
	return state != nil && state.Failing(), state != nil
}
