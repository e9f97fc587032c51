package protocol

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// A channel simulates a server with one subscriber. It can be used in a testing/synctest bubble.
type channel struct {
	scripted
	publish  func() (any, error) // returns the reply to PUBLISH
	messages chan string
	refusal  error // returned by Subscribe
}

func (c *channel) Do(_ context.Context, _ time.Duration, args ...any) (any, bool, error) {
	c.got = append(c.got, args[0].(string))
	if c.publish != nil {
		reply, err := c.publish()
		return reply, false, err
	}
	c.messages <- args[2].(string)
	return int64(1), false, nil
}

func (c *channel) Subscribe(ctx context.Context, _ string, subscribed func(), message func(string)) error {
	if c.refusal != nil {
		return c.refusal
	}
	subscribed()
	for {
		select {
		case m, ok := <-c.messages:
			if !ok {
				return errClosed
			}
			message(m)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// listen calls Listen. It returns a log of the callbacks that Listen ran, and the error that Listen
// returned.
func listen(ctx context.Context, c *channel) (calls []string, err error) {
	err = NewRedis(c).Listen(ctx, "in", func() { calls = append(calls, "up") }, func(value string) { calls = append(calls, value) })
	return calls, err
}

// Listen calls the up callback when its own test message arrives. It ignores earlier messages.
func TestListen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &channel{messages: make(chan string, 10)}
		c.messages <- "early"
		go func() {
			synctest.Wait() // until Listen waits for messages
			for _, m := range []string{"a", "", "b"} {
				c.messages <- m
			}
			close(c.messages)
		}()
		calls, err := listen(t.Context(), c)
		if want := []string{"up", "a", "b"}; !slices.Equal(calls, want) || !errors.Is(err, ErrClosed) || errors.Is(err, ErrNoNotifications) {
			t.Errorf("got %q, %v, want %q and ErrClosed", calls, err, want)
		}
		if want := []string{"PUBLISH"}; !slices.Equal(c.got, want) {
			t.Errorf("sent %q, want %q", c.got, want)
		}
	})
}

// If Listen does not receive its own test message, it never calls the up callback. It returns when
// the context is done.
func TestListenWithoutAnEcho(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &channel{messages: make(chan string, 10), publish: func() (any, error) { return int64(1), nil }}
		c.messages <- "a"
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		calls, err := listen(ctx, c)
		if len(calls) > 0 || !errors.Is(err, context.DeadlineExceeded) || errors.Is(err, ErrNoNotifications) {
			t.Errorf("got %q, %v, want no calls and the error of the context", calls, err)
		}
	})
}

func TestListenRefused(t *testing.T) {
	publish := func(reply any, err error) *channel {
		return &channel{messages: make(chan string, 1), publish: func() (any, error) { return reply, err }}
	}
	for name, test := range map[string]struct {
		c               *channel
		want            error
		noNotifications bool
	}{
		"no subscriber":          {publish(int64(0), nil), ErrNoNotifications, true},
		"PUBLISH not permitted":  {publish(nil, noPerm), noPerm, true},
		"PUBLISH not known":      {publish(nil, unknown), unknown, true},
		"PUBLISH not answered":   {publish(nil, NoAnswer(echoTimeout)), ErrNoAnswer, false},
		"SUBSCRIBE refused":      {&channel{refusal: noPerm}, noPerm, true},
		"SUBSCRIBE not known":    {&channel{refusal: unknown}, unknown, true},
		"no subscriptions":       {&channel{refusal: ErrNoNotifications}, ErrNoNotifications, true},
		"too many clients":       {&channel{refusal: full}, full, false},
		"cannot be connected to": {&channel{refusal: NotSent(errAny)}, errAny, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			calls, err := listen(t.Context(), test.c)
			if len(calls) > 0 || !errors.Is(err, test.want) || errors.Is(err, ErrNoNotifications) != test.noNotifications {
				t.Errorf("%s: got %q, %v, want %v, which matches ErrNoNotifications: %v", name, calls, err, test.want, test.noNotifications)
			}
		})
	}
	if err := NewRedis(&scripted{t: t}).Listen(t.Context(), "in", nil, nil); !errors.Is(err, ErrNoNotifications) {
		t.Errorf("a client that cannot subscribe: got %v, want ErrNoNotifications", err)
	}
}

func TestListenWithoutTestMessage(t *testing.T) {
	c := &channel{messages: make(chan string, 2)}
	c.messages <- ""
	c.messages <- "value"
	close(c.messages)
	var events []string
	err := NewRedis(c).Listen(WithoutTestMessage(t.Context()), "in", func() { events = append(events, "up") }, func(value string) { events = append(events, value) })
	if !errors.Is(err, ErrClosed) || !slices.Equal(events, []string{"up", "value"}) || len(c.got) > 0 {
		t.Errorf("got %v, the events %q and the commands %q, want no command", err, events, c.got)
	}
}
