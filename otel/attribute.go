package otel

import (
	"context"
	"errors"
	"slices"
	"strings"

	"go.opentelemetry.io/otel/attribute"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool"
)

// A series contains the attribute values that identify one time series of a metric. An unset attribute is "".
type series struct {
	configuration, lock, node string
	outcome, errorType        string
	shared                    bool // false adds no attribute
}

// attributes returns the common attributes, followed by the attributes of the series.
func (s series) attributes(common []attribute.KeyValue) []attribute.KeyValue {
	all := slices.Clip(common)
	for _, a := range [...]struct{ key, value string }{
		{"redlatch.configuration", s.configuration},
		{"redlatch.lock.name", s.lock},
		{"redlatch.node", s.node},
		{"redlatch.outcome", s.outcome},
		{"error.type", s.errorType},
	} {
		if a.value != "" {
			all = append(all, attribute.String(a.key, a.value))
		}
	}
	if s.shared {
		all = append(all, attribute.Bool("redlatch.shared", true))
	}
	return all
}

// cloneAttribute returns a with its own copies of the key and of a string value, because Fiber reuses the bytes of its strings.
func cloneAttribute(a attribute.KeyValue) attribute.KeyValue {
	a.Key = attribute.Key(strings.Clone(string(a.Key)))
	if a.Value.Type() == attribute.STRING {
		return a.Key.String(strings.Clone(a.Value.AsString()))
	}
	return a
}

// ofLock returns the metric attributes that identify the lock in e.
func (c *config) ofLock(e redlatch.Event) series {
	s := series{configuration: e.Configuration, shared: e.Shared}
	if c.lockName != nil {
		s.lock = nameAttribute(c.lockName(e.Name))
	}
	return s
}

var outcomes = map[redlatch.EventKind]string{
	redlatch.Acquired: "acquired", redlatch.AcquireFailed: "failed",
	redlatch.Released: "released", redlatch.Retained: "retained", redlatch.ReleaseFailed: "release_failed", redlatch.Lost: "lost",
	0: "expired", // there is no EventKind for an expired lock, so the timer in hook.begin uses 0
}

// ended returns a copy of s with the outcome and the error type of e.
func (s series) ended(e redlatch.Event) series {
	s.outcome = outcomes[e.Kind]
	return s.failed(e.Err)
}

// failed returns s with error.type set, if err is not nil.
func (s series) failed(err error) series {
	if err != nil {
		s.errorType = errorType(err)
	}
	return s
}

// taken is the error.type of a call that failed because another client holds the lock. Unlike other errors, it does not
// mark the span as failed.
const taken = "taken"

// errorTypes maps errors to values of error.type. The first match applies.
var errorTypes = []struct {
	err  error
	name string
}{
	{redlatch.ErrConfig, "config"},
	{redlatch.ErrClosed, "closed"},
	{redlatch.ErrTaken, taken},
	{pool.ErrQuarantined, "quarantined"},
	{pool.ErrNoAnswer, "no_answer"},
	{redlatch.ErrNoQuorum, "no_quorum"},
	{redlatch.ErrNotReleased, "no_quorum"},
	{redlatch.ErrNotRetained, "not_retained"},
	{redlatch.ErrLost, "lost"},
	{redlatch.ErrNotHeld, "not_held"},
	{context.Canceled, "canceled"},
	{context.DeadlineExceeded, "timeout"},
}

func errorType(err error) string {
	for _, t := range errorTypes {
		if errors.Is(err, t.err) {
			return t.name
		}
	}
	if errors.As(err, new(*redlatch.NodeError)) {
		return "node_error"
	}
	return "_OTHER"
}
