package goredis_test

import (
	"context"
	"errors"
	"net"
	"sync"
	"testing"
	"time"

	client "github.com/go-redis/redis/v8"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
)

// An afterCommand is a hook that runs when a single command has returned.
type afterCommand struct {
	client.Hook
	run func()
}

func (afterCommand) BeforeProcess(ctx context.Context, _ client.Cmder) (context.Context, error) {
	return ctx, nil
}

func (h afterCommand) AfterProcess(context.Context, client.Cmder) error {
	h.run()
	return nil
}

func TestReleaseOutlastsTheCancelledDialOfAnotherCommand(t *testing.T) {
	other, cancel := context.WithCancel(t.Context())
	defer cancel()
	releaseFailed := make(chan struct{})
	dial := func(ctx context.Context, network, addr string) (net.Conn, error) {
		if ctx == other {
			cancel()
		} else {
			<-releaseFailed
		}
		return new(net.Dialer).DialContext(ctx, network, addr)
	}
	c := client.NewClient(&client.Options{Addr: protocoltest.NewServer(t).Addr(), Dialer: dial, PoolSize: 1, MaxRetries: -1, ReadTimeout: time.Hour})
	node := opened(t, c)
	if err := c.Get(other, "data").Err(); !errors.Is(err, context.Canceled) {
		t.Fatalf("got %v, want a cancelled dial", err)
	}
	c.AddHook(afterCommand{run: sync.OnceFunc(func() { close(releaseFailed) })})

	a, err := node.Ask(t.Context(), protocol.Request{Op: protocol.Release, Name: "lock", Value: "value", Timeout: time.Minute})
	if err != nil || a.State != protocol.Absent || a.Resent {
		t.Errorf("got %+v and %v, want the answer to a single copy", a, err)
	}
}
