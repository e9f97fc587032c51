package rueidis

import (
	"context"
	"errors"
	"syscall"
	"testing"

	"github.com/redlatch/redlatch/pool"
)

// A singleClient has the name and the field of the libraries' type.
type singleClient struct{ stop uint32 }

// Each client returns the same error for every command.
func TestClosedOrUnreachable(t *testing.T) {
	closing := errors.New("rueidis client is closing or unable to connect redis")
	for name, test := range map[string]struct {
		own    []any
		err    error
		closed bool
	}{
		"closed client":                {[]any{&singleClient{stop: 1}}, closing, true},
		"server of a closed cluster":   {[]any{&singleClient{stop: 0}}, closing, true},
		"closed client that is hidden": {nil, closing, true},
		"replaced by its wrapper":      {[]any{&singleClient{stop: 1}}, dial(syscall.ECONNREFUSED), false},
		"open after a failed dial":     {[]any{&singleClient{stop: 0}}, dial(syscall.ECONNREFUSED), false},
	} {
		c := newCommander(Client{Own: test.own, Do: func(ctx context.Context, _ []any, _ bool) (any, error) {
			ctx.Err() // as the libraries do before each attempt
			return nil, test.err
		}})
		_, _, err := c.Do(t.Context(), 0, "GET", "name")
		if !errors.Is(err, test.err) || errors.Is(err, pool.ErrClientClosed) != test.closed {
			t.Errorf("%s: got %#v, want the client's error, and ErrClientClosed %t", name, err, test.closed)
		}
	}
}

// A Sentinel client closes the connections to the former master, which fails the commands that are under way.
func TestFailoverIsNotAClosedClient(t *testing.T) {
	closing := errors.New("rueidis client is closing or unable to connect redis")
	c := newCommander(Client{Do: func(_ context.Context, args []any, _ bool) (any, error) {
		if args[0] == "GET" {
			return nil, closing
		}
		return int64(0), nil
	}})
	_, _, err := c.Do(t.Context(), 0, "GET", "name")
	if !errors.Is(err, pool.ErrClosed) || errors.Is(err, pool.ErrClientClosed) {
		t.Errorf("got %#v, want ErrClosed without ErrClientClosed", err)
	}
}
