package protocol

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/redlatch/redlatch/internal/driver/keepopen"
)

// Listen implements [Listener]. The error matches [ErrNoNotifications] if the client cannot
// subscribe, or if Listen publishes a test message and the server reports that no subscriber
// received it. See [WithoutTestMessage].
func (r *Redis) Listen(ctx context.Context, inbox string, up func(), handed func(value string)) error {
	s, ok := r.commander.(Subscriber)
	if !ok {
		return ErrNoNotifications
	}
	keepopen.Allow(ctx)
	ctx, cancel := context.WithCancelCause(ctx)
	var echo sync.WaitGroup
	confirmed := false
	err := s.Subscribe(ctx, inbox, func() {
		if confirmed = ctx.Value(untested{}) != nil; confirmed {
			up()
			return
		}
		echo.Go(func() {
			if err := r.echo(ctx, inbox); err != nil {
				cancel(err)
			}
		})
	}, func(payload string) {
		switch {
		case payload == "" && !confirmed:
			confirmed = true
			up()
		case payload != "" && confirmed:
			handed(payload)
		}
	})
	if cause := context.Cause(ctx); cause != nil {
		err = cause
	}
	cancel(nil)
	echo.Wait()
	if Forbidden(err) {
		return errors.Join(ErrNoNotifications, err)
	}
	return err
}

// WithoutTestMessage returns a context with which [Redis.Listen] publishes no test message. The
// caller sets Request.TestInbox instead. A separate command could make the client open another
// connection, because the waiting goroutine is using the first one.
func WithoutTestMessage(ctx context.Context) context.Context {
	return context.WithValue(ctx, untested{}, true)
}

type untested struct{}

// echoTimeout is the timeout for publishing the test message.
const echoTimeout = 5 * time.Second

// echo publishes an empty message. If Listen receives this message, the subscription works.
func (r *Redis) echo(ctx context.Context, inbox string) error {
	reply, _, err := r.commander.Do(ctx, echoTimeout, "PUBLISH", inbox, "")
	if err == nil && reply == int64(0) {
		return fmt.Errorf("%w: the server has found no subscriber", ErrNoNotifications)
	}
	return err
}
