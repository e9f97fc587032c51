package driver

import (
	"context"
	"errors"
	"strings"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// ClientClosed wraps the error that a closed client returns, so that it also matches [pool.ErrClientClosed]. It returns
// other errors unchanged. ClientClosed compares the text of err, because this package imports no client library, and
// redigo does not export its error.
//
// An open client returns the same error if it drops a server while a command is under way, as after a failover. The
// result is therefore only a suspicion, which a [Sender] checks.
func ClientClosed(err error) error {
	if err == nil {
		return nil
	}
	for _, text := range []string{"redis: client is closed", "redigo: get on closed pool", " client is closing or unable to connect"} {
		if strings.Contains(err.Error(), text) {
			return &clientClosed{err}
		}
	}
	return err
}

type clientClosed struct{ err error }

func (e *clientClosed) Error() string        { return e.err.Error() }
func (e *clientClosed) Unwrap() error        { return e.err }
func (e *clientClosed) Is(target error) bool { return target == pool.ErrClientClosed }

// checkClosed returns the error of a command. If that error wrongly blames a closed client, checkClosed returns the error
// of a broken connection instead, or of a command that was not sent.
func (s *Sender) checkClosed(call *ClientCall, err error) error {
	var suspicion *clientClosed
	if !errors.As(err, &suspicion) || s.trusting || s.isClosed(call) {
		return err
	}
	if errors.Is(err, pool.ErrNotSent) {
		return protocol.NotSent(suspicion.err)
	}
	return Closed(suspicion.err)
}

// isClosed sends a new command, which only a closed client rejects again. The command is a script, because only scripts
// and SET NX reach an AutoPipeliner, which the program can close separately.
//
// A closed cluster client of go-redis retries before it returns the error. The command therefore outlasts a caller
// that gives up, and later calls reuse the result until a command succeeds.
func (s *Sender) isClosed(call *ClientCall) bool {
	if s.Whole != nil {
		return s.Whole.isClosed(call)
	}
	if s.closed.Load() {
		return true
	}
	direct := Sender{State: s.State, Send: s.Send, trusting: true}
	script := []any{"EVAL", "return 0", int64(1), keyOf(call.Args), ""} // hooks expect a value after the key
	_, _, err := direct.Do(context.WithoutCancel(&call.Context), ConnectTime, script...)
	closed := errors.Is(err, pool.ErrClientClosed)
	s.closed.Store(closed)
	return closed
}
