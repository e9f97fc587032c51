package external_test

import (
	"context"
	"errors"
	"io"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	client "github.com/go-redis/redis/v8"
	original "github.com/go-redsync/redsync/v4/redis/goredis/v8"

	"github.com/redlatch/redlatch/internal/proof/bubble"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/scope"
	"github.com/redlatch/redlatch/redsync/internal/external"
)

// The connection of each test needs this time for a reply, and for its dial.
const roundTrip = 100 * time.Millisecond

// confirmAll replies with OK to each command. A command must arrive in one piece.
func confirmAll(conn net.Conn) {
	defer conn.Close()
	command := make([]byte, 4096)
	for {
		if _, err := conn.Read(command); err != nil {
			return
		}
		time.Sleep(roundTrip) // in the virtual time of the bubble
		if _, err := io.WriteString(conn, "+OK\r\n"); err != nil {
			return
		}
	}
}

// singleConnection returns a client of go-redis v8 with one connection, and the number of its dials.
func singleConnection(t *testing.T) (*client.Client, *atomic.Int64) {
	dials := new(atomic.Int64)
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		dials.Add(1)
		select {
		case <-time.After(roundTrip):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		near, far := net.Pipe()
		go confirmAll(far)
		return near, nil
	}
	c := client.NewClient(&client.Options{Dialer: dial, PoolSize: 1, IdleCheckFrequency: -1})
	t.Cleanup(func() { c.Close() })
	return c, dials
}

func TestQueueLimitCostsNoConnectionOfGoRedis8(t *testing.T) {
	for name, tt := range map[string]struct {
		ahead int // commands of the program
		limit time.Duration
		want  error
	}{
		"the try has just connected":             {ahead: 0, limit: 3 * roundTrip / 2},
		"the try has just received a connection": {ahead: 2, limit: 7 * roundTrip / 2},
		"the try still waits for a connection":   {ahead: 4, limit: 7 * roundTrip / 2, want: scope.ErrLeftQueue},
	} {
		t.Run(name, func(t *testing.T) {
			runtime.GC() // go-redis keeps its timers in a sync.Pool, and they must not pass from one bubble to the next
			runtime.GC()
			bubble.Test(t, func(t *testing.T) {
				c, dials := singleConnection(t)
				var program sync.WaitGroup
				for range tt.ahead {
					program.Go(func() { c.Ping(t.Context()) })
				}
				synctest.Wait()

				try := protocol.Request{Op: protocol.Acquire, Name: "lock", Value: "value", Expiry: time.Minute, Timeout: time.Minute}
				_, err := external.New(original.NewPool(c), false).Ask(scope.WithQueueLimit(t.Context(), tt.limit), try)
				if !errors.Is(err, tt.want) {
					t.Errorf("got %v, want %v", err, tt.want)
				}

				program.Wait()
				if err := c.Ping(t.Context()).Err(); err != nil || dials.Load() != 1 {
					t.Errorf("the next command: got %v after %d dials, want a reply on the first connection", err, dials.Load())
				}
			})
		})
	}
}
