package goredis

import (
	"context"
	"errors"
	"fmt"
	"io"
	"testing"

	"github.com/redlatch/redlatch/pool"
)

func TestUnwrittenMark(t *testing.T) {
	type step func(*command)
	show := func(c *command) { _ = fmt.Sprint(c.args) }
	copied := func(c *command) {
		show(c)
		c.value = "OK"
	}
	traced := func(c *command) {
		copied(c)
		c.send()
	}
	loggedAfterwards := func(c *command) {
		c.send()
		copied(c)
	}
	for _, test := range []struct {
		name    string
		earlier []step
		failure error
		notSent bool
	}{
		{"a tracer", []step{traced}, context.Canceled, true},
		{"a tracer that samples", []step{traced, loggedAfterwards}, context.Canceled, true},
		{"a tracer and a circuit breaker", []step{traced}, errors.New("the breaker is open"), true},
		{"the log of a pool timeout", []step{loggedAfterwards}, errors.New("redis: connection pool timeout"), true},
		{"unknown hooks", nil, context.Canceled, false},
		{"unknown hooks and a pool timeout", nil, errors.New("redis: connection pool timeout"), false},
		{"an unusual print", []step{loggedAfterwards}, context.Canceled, false},
		{"an earlier copy", []step{traced, copied, traced}, context.Canceled, false},
		{"a broken connection", []step{traced}, io.EOF, false},
		{"a reworded timeout", []step{traced}, errors.New("cache: i/o timeout"), false},
		{"the error of a proxy", []step{traced}, reply("ERR upstream failure"), false},
	} {
		var next step
		d := client(func(_ context.Context, c *command) { next(c) })
		for _, next = range test.earlier {
			d.Do(t.Context(), 0, set...)
		}
		next = func(c *command) {
			show(c)
			c.err = test.failure
		}
		if _, _, err := d.Do(t.Context(), 0, set...); errors.Is(err, pool.ErrNotSent) != test.notSent {
			t.Errorf("%s: got %#v, want ErrNotSent: %v", test.name, err, test.notSent)
		}
	}
}
