package goredis

import (
	"context"
	"errors"
	"net"
	"regexp"
	"strings"
	"time"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/pool"
)

// refusal returns the server's error reply if err wraps one, or else nil.
func (c *Client) refusal(err error) error {
	var coded interface {
		error
		RedisError()
	}
	if errors.Is(err, c.Nil) || !errors.As(err, &coded) {
		return nil
	}
	return coded
}

// explain converts a go-redis error into one of the errors that package pool defines. The parameter "sent" is the
// number of times that the server may have executed the command. The parameter "bounded" is ctx with the timeout
// applied.
func (c *commander) explain(ctx, bounded context.Context, timeout time.Duration, sent int, err error) error {
	refusal := c.client.refusal(err)
	switch {
	case refusal != nil && c.client.Cluster && strings.HasPrefix(refusal.Error(), "MOVED "): // the cluster is changing
		err = &pool.ServerError{Message: "redirected too often: " + refusal.Error(), Err: err}
	case refusal != nil:
		err = driver.Refusal(refusal.Error(), err)
	case sent == unseen && ctx.Err() == nil && driver.Broken(err):
		err = driver.Closed(err)
	case unwritten(sent) && ctx.Err() == nil && !isTimeout(err): // the client could not connect
		err = driver.ClientClosed(err)
	case driver.Ended(bounded):
		err = driver.EndError(ctx, timeout) // the deadline has caused err
	case sent != 0 && driver.Broken(err):
		err = driver.Closed(err)
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		err = clientTimeout{err}
	case sent == unknown:
		err = driver.ClientClosed(err)
	}
	if driver.ReadOnly(refusal) {
		err = driver.Replaced(err) // go-redis has closed the connection
	}
	if sent == 0 || sent < 0 && refusal != nil && handshake.MatchString(refusal.Error()) {
		return pool.NotSent(err)
	}
	return err
}

// handshake matches the error replies that only the set-up of a connection can cause.
var handshake = regexp.MustCompile(`^(WRONGPASS|ERR AUTH|ERR DB index|ERR SELECT|ERR max number of clients)\b`)

// isTimeout reports whether err is a timeout or a context error. Such errors do not reveal the underlying problem.
func isTimeout(err error) bool {
	var network net.Error
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) || errors.As(err, &network) && network.Timeout()
}

// A clientTimeout is the error of a call that has exceeded one of the client's own timeouts, such
// as DialTimeout. It never matches context.DeadlineExceeded, because the caller's context is not
// done. Use errors.As to find the original error.
type clientTimeout struct{ err error }

func (e clientTimeout) Error() string      { return e.err.Error() }
func (e clientTimeout) As(target any) bool { return errors.As(e.err, target) }
