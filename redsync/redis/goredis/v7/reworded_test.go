package goredis

import (
	"context"
	"errors"
	"testing"
	"time"

	client "github.com/go-redis/redis/v7"

	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/pooltest"
)

// A rewording is a hook for single commands that keeps only the text of each error.
type rewording struct{ client.Hook }

func (rewording) BeforeProcess(ctx context.Context, _ client.Cmder) (context.Context, error) {
	return ctx, nil
}

func (rewording) AfterProcess(_ context.Context, cmd client.Cmder) error {
	if cmd.Err() == nil {
		return nil
	}
	return errors.New(cmd.Err().Error())
}

func TestScriptsAreLoadedBehindARewordingHook(t *testing.T) {
	c := client.NewClient(&client.Options{Addr: pooltest.NewServer(t).Addr(), ReadTimeout: time.Minute})
	defer c.Close()
	c.AddHook(rewording{})
	node := NewPool(c).(pool.Pool)
	for _, op := range []pool.Op{pool.Acquire, pool.Extend, pool.Release} {
		a, err := node.Ask(t.Context(), pool.Request{Op: op, Name: "job", Value: "value", Expiry: time.Hour})
		if a.State != pool.Yes || err != nil {
			t.Errorf("%v: got %v, %v, want Yes", op, a.State, err)
		}
	}
}
