package redlatch

import (
	"cmp"
	"context"
	"errors"
	"log/slog"

	"github.com/redlatch/redlatch/internal/display"
	"github.com/redlatch/redlatch/internal/message"
)

// LogTo returns a [Hook] that logs each event to l. If l is nil, the Hook logs to the logger that slog.Default returns
// at the time of the event. The levels are
//
//	Debug  Waiting, Acquired, Extended, Released, Retained
//	Info   AcquireFailed, NodeRecovered, Delaying
//	Warn   ExtendFailed, ReleaseFailed, NodeFailed, Degraded
//	Error  Lost, ConfigurationConflict
//
// There are two exceptions for AcquireFailed. It is logged at Debug if another client held the lock and the call did
// not wait. It is logged at Error if the configuration is invalid.
//
// The "lock" attribute is the name of the lock. The attributes "hold", "shared", "fence", "node", "took", "held", "delay",
// "until" and "error" contain the other fields of the event, unless they are zero. The value of a lock is never logged,
// because any client could release the lock with it. A name is cut after 1,024 bytes. It is written as a quoted Go string
// if it is empty, begins with a quote, has a space at either end, or has a character that is not printable.
//
// ExtendFailed, Degraded, NodeFailed and NodeRecovered events are logged at most once every ten seconds. For NodeFailed
// and NodeRecovered events, this limit applies to each server separately. The "unlogged" attribute counts the events
// skipped since the previous line of the same kind.
//
// The last line about a server shows its state. A failure that follows a logged recovery is therefore logged at once, and a
// skipped recovery is logged when the ten seconds have passed, or by [Locker.Close]. The pause after a restart or a
// failover is logged at once too. No delayed line of a Locker follows its
// Close. Later calls and held locks still log their events, and so do the requests that Close has given up waiting for.
//
// The Hook knows a server by its index. Pass the same Hook to all Lockers with the same servers, such as a Locker for each
// request, and create another Hook for other servers.
func LogTo(l *slog.Logger) Hook {
	log := &throttledLog{eventLog: eventLog{l}}
	return log.handle
}

// An eventLog writes events as log lines.
type eventLog struct {
	logger *slog.Logger // nil for the default logger
}

// target returns the logger for the next line.
func (l eventLog) target() *slog.Logger { return cmp.Or(l.logger, slog.Default()) }

// enabled reports whether the logger accepts the level of e.
func (l eventLog) enabled(ctx context.Context, e Event) bool {
	return l.target().Enabled(ctx, e.level())
}

// usualAttrs is how many attributes of an event fit on the stack. Further attributes cost only an allocation.
const usualAttrs = 9

// write logs e, unless its level is disabled. The number unlogged counts the skipped events of the same kind.
func (l eventLog) write(ctx context.Context, e Event, unlogged int) {
	if !l.enabled(ctx, e) {
		return
	}
	var room [usualAttrs]slog.Attr
	attrs := e.attrs(room[:0])
	if unlogged > 0 {
		attrs = append(attrs, slog.Int("unlogged", unlogged))
	}
	l.target().LogAttrs(ctx, e.level(), messages[e.Kind], attrs...)
}

var messages = map[EventKind]string{
	Waiting:               "waiting for lock",
	Acquired:              "lock acquired",
	AcquireFailed:         "lock not acquired",
	Extended:              "lock extended",
	ExtendFailed:          "lock not extended",
	Lost:                  "lock lost",
	Released:              "lock released",
	Retained:              "lock retained",
	ReleaseFailed:         "lock not released",
	NodeFailed:            "lock node fails",
	NodeRecovered:         "lock node has recovered",
	Degraded:              "lock nodes fail, but a quorum is left",
	ConfigurationConflict: "other clients use a conflicting configuration",
	Delaying:              "lock acquired, waiting for the start delay",
	Skipped:               "job has finished elsewhere",
}

func (e *Event) level() slog.Level {
	switch e.Kind {
	case Waiting, Acquired, Extended, Released, Retained, Skipped:
		return slog.LevelDebug
	case Lost, ConfigurationConflict:
		return slog.LevelError
	case NodeRecovered, Delaying:
		return slog.LevelInfo
	case AcquireFailed:
		switch {
		case errors.Is(e.Err, ErrConfig):
			return slog.LevelError
		case errors.Is(e.Err, ErrTaken) && !e.Waited: // normal if several replicas try to do the same work
			return slog.LevelDebug
		}
		return slog.LevelInfo
	}
	return slog.LevelWarn
}

// attrs appends an attribute for each field of the event that is set.
func (e *Event) attrs(attrs []slog.Attr) []slog.Attr {
	attrs = append(attrs, slog.String("lock", display.Text(e.Name)))
	if e.HoldID != 0 {
		attrs = append(attrs, slog.Uint64("hold", e.HoldID))
	}
	if e.Shared {
		attrs = append(attrs, slog.Bool("shared", true))
	}
	if e.Fence != 0 {
		attrs = append(attrs, slog.Uint64("fence", e.Fence))
	}
	if e.ofNode() {
		attrs = append(attrs, slog.Int("node", e.Node))
	}
	if e.Took != 0 {
		attrs = append(attrs, slog.Duration("took", e.Took))
	}
	if e.Held != 0 {
		attrs = append(attrs, slog.Duration("held", e.Held))
	}
	if e.Delay != 0 {
		attrs = append(attrs, slog.Duration("delay", e.Delay))
	}
	if !e.Until.IsZero() {
		attrs = append(attrs, slog.Time("until", e.Until))
	}
	if e.Err != nil {
		attrs = append(attrs, slog.Any("error", loggedError(e.Err)))
	}
	return attrs
}

// loggedError returns err, or a wrapper if the text of err must be escaped or cut.
func loggedError(err error) error {
	if wrapper := message.Errorf("%w", err); wrapper.Error() != err.Error() {
		return wrapper
	}
	return err
}

// ofNode reports whether the event is about a node.
func (e *Event) ofNode() bool { return e.Kind == NodeFailed || e.Kind == NodeRecovered }
