package goredis

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch/internal/scope"
)

var extend = scriptCommand("extend", "value", int64(1000))

func TestOnlyARenewalHasAStamp(t *testing.T) {
	var expiry any
	d := client(func(_ context.Context, c *command) { expiry = c.args[len(c.args)-1] })
	if d.Do(scope.ForRenewals(t.Context()), 0, extend...); expiry != int64(1000) {
		t.Errorf("a hook of a cluster client sees the expiry of a renewal as %#v, want 1000", expiry)
	}
	d.client.Connections = 2
	if d.Do(t.Context(), 0, extend...); expiry != int64(1000) {
		t.Errorf("a hook sees the expiry of Extend as %#v, want 1000", expiry)
	}
	if d.Do(scope.ForRenewals(t.Context()), 0, extend...); expiry == int64(1000) || fmt.Sprint(expiry) != "1000" {
		t.Errorf("a hook sees the expiry of a renewal as %#v, want a stamp that prints as 1000", expiry)
	}
}

// The renewal waits for a connection for 1 s, and then makes two attempts within 1 s.
func TestRenewalCountsWhileItHoldsAConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := client(func(_ context.Context, c *command) {
			time.Sleep(time.Second)
			c.send()
			c.send()
			time.Sleep(time.Second)
			c.value = int64(1)
		})
		d.client.Connections = 2
		poolUse := d.node(d).Traits().PoolUse
		go d.Do(scope.ForRenewals(t.Context()), 0, extend...)
		time.Sleep(500 * time.Millisecond)
		for i, want := range []time.Duration{0, 500 * time.Millisecond, time.Second, time.Second} {
			if got, known := poolUse(); got != want || !known {
				t.Errorf("after %d.5 s: got %v and %v, want %v", i, got, known, want)
			}
			time.Sleep(time.Second)
		}
	})
}

func TestRenewalsAreUnknownIfAHookReplacesTheArguments(t *testing.T) {
	d := client(func(_ context.Context, c *command) {
		_ = fmt.Sprint(c.args...)
		c.value = "OK"
	})
	poolUse := d.node(d).Traits().PoolUse
	d.Do(t.Context(), 0, set...)
	if _, known := poolUse(); known {
		t.Error("the use of the pool is known, although the driver cannot see it")
	}
}

// Go-redis 8 closes the connection of a cancelled command.
func TestWrittenTryIsNotCancelledByTheQueueLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := client(func(ctx context.Context, c *command) {
			c.send()
			time.Sleep(2 * time.Second)
			c.value, c.err = "OK", ctx.Err()
		})
		if _, _, err := d.Do(scope.WithQueueLimit(t.Context(), time.Second), time.Minute, set...); err != nil {
			t.Errorf("got %v, want the reply", err)
		}
	})
}
