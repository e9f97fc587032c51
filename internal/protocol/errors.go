package protocol

import (
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/redlatch/redlatch/internal/message"
)

// ErrQuarantined means that a node grants no lock at present, because it may have lost locks that
// have not expired yet. Ask returns it, possibly wrapped, if the restart guard refuses an Acquire: see
// Request.Guard. The errors of a Locker also match it during the pause after a restart or a failover.
var ErrQuarantined = errors.New("the restart guard allows no new locks on this server, since it may have lost locks")

// Quarantined returns an error that matches [ErrQuarantined]. The argument is the time until the
// restart guard allows new locks. The error is a [*ServerError].
func Quarantined(left time.Duration) error {
	unit := time.Millisecond
	if left > 10*time.Second {
		unit = time.Second
	}
	left = (left + unit - 1).Truncate(unit) // round up
	return &ServerError{Message: quarantineLeft(left).Error(), Err: quarantineLeft(left)}
}

// A quarantineLeft is the time until the restart guard allows new locks.
type quarantineLeft time.Duration

func (q quarantineLeft) Error() string { return q.Word(message.Style{}) }
func (q quarantineLeft) Unwrap() error { return ErrQuarantined }

func (q quarantineLeft) Word(s message.Style) string {
	return s.Sprintf("QUARANTINE the restart guard allows no new locks on this server for another %v", time.Duration(q))
}

// quarantined converts the restart guard's error reply into a [Quarantined] error. It returns any
// other error unchanged.
func quarantined(err error) error {
	var reply *ServerError
	if !errors.As(err, &reply) {
		return err
	}
	rest, found := strings.CutPrefix(reply.Message, "QUARANTINE no lock is granted for another ")
	number, _, _ := strings.Cut(rest, " ms")
	left, other := strconv.ParseInt(number, 10, 64) // fmt.Sscanf would add its scanner to each program
	if !found || other != nil {
		return err
	}
	return Quarantined(time.Duration(left) * time.Millisecond)
}

// ErrNoNotifications is returned by Listen, possibly wrapped, if the node cannot send messages or
// does not let this client receive them.
var ErrNoNotifications = errors.New("this server does not notify waiting clients")

// ErrNoAnswer is returned by Ask, possibly wrapped, if the node has not answered within the
// request's Timeout.
var ErrNoAnswer = errors.New("no answer")

// NoAnswer returns the error of a request that has timed out. The error matches [ErrNoAnswer], but
// not [context.DeadlineExceeded], since the caller's context might still be active.
func NoAnswer(timeout time.Duration) error {
	return message.Errorf("%w within %v", ErrNoAnswer, timeout)
}

// ErrNotSent is returned by Ask, possibly wrapped, if the request was not sent, for example because
// the server refused the connection.
var ErrNotSent = errors.New("nothing was sent")

// NotSent wraps err so that it also matches [ErrNotSent]. It does not change the text of err.
func NotSent(err error) error { return &notSent{err} }

type notSent struct{ err error }

func (e *notSent) Error() string        { return e.err.Error() }
func (e *notSent) Unwrap() error        { return e.err }
func (e *notSent) Is(target error) bool { return target == ErrNotSent }

// A ServerError is an error reply from the server. The request had no effect.
type ServerError struct {
	Message string // for example "WRONGTYPE Operation against a key holding …"
	Err     error  // the error of the client library, or nil
}

// Error returns Message.
func (e *ServerError) Error() string { return e.Message }

// Unwrap returns Err.
func (e *ServerError) Unwrap() error { return e.Err }
