//go:build unix

package hold

import (
	"context"
	"errors"
	"io"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/cmd/redlatch/internal/servers"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool/memory"
)

// onHungServer runs a test in virtual time, with a configuration whose only server hangs. The command must not start.
func onHungServer(t *testing.T, test func(t *testing.T, c Config, server *protocoltest.Faulty)) {
	s, err := servers.New("a:1", servers.Access{})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	synctest.Test(t, func(t *testing.T) {
		defer time.Sleep(time.Hour) // lets the probes and the pending releases end
		server := protocoltest.Wrap(memory.New())
		server.Hang()
		s.Servers[0].Pool = withRecord{Faulty: server}
		test(t, Config{Servers: s, Name: "night", Command: []string{os.Args[0]}, Expiry: 30 * time.Second, Err: io.Discard}, server)
	})
}

// An interrupted acquire can still take effect, so Run waits for the server that must release the lock.
func TestInterruptWaitsForServer(t *testing.T) {
	onHungServer(t, func(t *testing.T, c Config, server *protocoltest.Faulty) {
		const stall = 2 * time.Second
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Millisecond, cancel)
		time.AfterFunc(stall, server.Resume)
		start := time.Now()
		if _, err := Run(ctx, c); !errors.Is(err, context.Canceled) || time.Since(start) < stall {
			t.Errorf("got %v after %v, want the cancellation after at least %v", err, time.Since(start), stall)
		}
	})
}

// The time that the first request has taken counts towards --wait.
func TestRetryMessageNamesRemainingTime(t *testing.T) {
	onHungServer(t, func(t *testing.T, c Config, _ *protocoltest.Faulty) {
		var out strings.Builder
		c.Wait, c.Err = 10*time.Second, &out
		if _, err := Run(t.Context(), c); !errors.Is(err, ErrNoQuorum) || !strings.HasSuffix(out.String(), "; retrying for 7s\n") {
			t.Errorf("got %v and %q, want no quorum and a retry for 7s", err, &out)
		}
	})
}

// A signal can arrive just as the lock is granted. The command has not run, so the lock must not be retained.
func TestInterruptAtTheGrantRetainsNothing(t *testing.T) {
	onHungServer(t, func(t *testing.T, c Config, server *protocoltest.Faulty) {
		server.Resume()
		ctx, cancel := context.WithCancel(t.Context())
		c.Options = []redlatch.Option{redlatch.WithMinHold(time.Hour), redlatch.WithHooks(func(_ context.Context, e redlatch.Event) {
			if e.Kind == redlatch.Acquired {
				cancel()
			}
		})}
		if _, err := Run(ctx, c); !errors.Is(err, context.Canceled) {
			t.Errorf("got %v, want the cancellation", err)
		}
		if err := redlatch.New(server).Do(t.Context(), c.Name, func(context.Context) error { return nil }, redlatch.WithNoWait()); err != nil {
			t.Errorf("got %v, want a free lock", err)
		}
	})
}
