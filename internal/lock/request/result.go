package request

import (
	"context"
	"errors"
	"net"

	"github.com/redlatch/redlatch/internal/lock/restart"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// Unanswered reports whether err means that a node has not answered in time. It returns false for error replies and
// broken connections.
func Unanswered(err error) bool {
	if err == nil {
		return false
	}
	var network net.Error
	return errors.Is(err, pool.ErrNoAnswer) ||
		errors.Is(err, context.DeadlineExceeded) ||
		errors.As(err, &network) && network.Timeout()
}

// Refused reports whether the server has replied with an error.
func Refused(err error) bool {
	if err == nil {
		return false
	}
	var refusal *pool.ServerError
	return errors.As(err, &refusal)
}

// NoEffect reports whether a request that has failed with err certainly had no effect. This is the case if the request
// was not sent, if it has only looked at the server, or if the server refuses all such requests. Other error replies prove
// nothing, because a proxy can return an error after the server behind it ran the command.
func NoEffect(err error) bool {
	if pause := restart.PauseOf(err); pause != nil {
		return pause.NoEffect
	}
	_, permanent := protocol.Remedy(err)
	return permanent || errors.Is(err, pool.ErrNotSent)
}
