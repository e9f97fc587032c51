package rueidis

import (
	"context"
	"errors"
	"fmt"
	"regexp"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// A refusal is a RedisError of rueidis or a ValkeyError of valkey-go. Both types stand for an error
// reply or a null reply.
type refusal interface {
	error
	IsNil() bool
	IsNoScript() bool
}

// explain converts an error of the client into an error of package pool. It returns nil for a null reply, which the
// client libraries treat as an error. The parameter "once" means that the client is known to have made a single attempt.
func (c *commander) explain(once bool, err error) error {
	var refused refusal
	switch {
	case errors.As(err, &refused) && refused.IsNil():
		return nil
	case refused != nil && c.client.Cluster:
		return driver.ClusterRefusal(replyText(refused), err)
	case refused != nil:
		return driver.Refusal(replyText(refused), err)
	case driver.DialFailed(err) && once && !errors.Is(err, context.Canceled):
		return protocol.NotSent(err)
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		// The context error comes from another call that was using or dialling the same connection. Unless our own caller
		// has given up, a retry can succeed.
		return fmt.Errorf("%w: %v", pool.ErrClosed, err)
	case driver.Broken(err):
		return driver.Closed(err)
	}
	// The command may have been sent even if err is ErrClosing, because closing the client also fails the commands in
	// progress with that error.
	return driver.ClientClosed(err)
}

// recoverCrossSlot turns a panic about keys in different slots into the error reply of a Redis Cluster. The command
// builders of the client libraries panic in this way if a wrapper adds a key prefix, which moves a lock away from the
// slot of its helper keys. Other panics continue.
func recoverCrossSlot(err *error) {
	const text = "multi key command with different key slots are not allowed"
	switch r := recover(); r {
	case nil:
	case text:
		*err = &pool.ServerError{Message: "CROSSSLOT " + text}
	default:
		panic(r)
	}
}

// code is a regular expression for error replies that begin with an error code.
var code = regexp.MustCompile(`^([A-Z]{5,}|ASK|BUSY|ERR|OOM)( |$)`)

// replyText returns the error reply as the server has sent it. The client libraries strip the prefix "ERR" from
// replies, so replyText adds it back if the text has no error code.
func replyText(r refusal) string {
	if s := r.Error(); code.MatchString(s) {
		return s
	}
	return "ERR " + r.Error()
}
