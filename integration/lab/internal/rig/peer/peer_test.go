package peer

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
)

// TestDo omits rueidislock and the restart guard, because the test server lacks CLIENT TRACKING and a run ID.
func TestDo(t *testing.T) {
	peers := []Peer{Raw.On(Redigo), Raw.On(Rueidis), Redislock.On(GoRedis), FailFast.On(Redigo), Extending.On(GoRedis), Restoring.On(GoRedis)}
	peers = append(peers, Tuned.On(Deadlines), LongDelays.On(Deadlines))
	for _, client := range []Client{Redigo, GoRedis, AutoPipeline, Rueidis} {
		peers = append(peers, Default.On(client), Batching.On(client), Redsync.On(client))
	}
	for _, client := range []Client{GoRedis8, Hooked, Wrapped, KeptPool, PerRequest} {
		peers = append(peers, Default.On(client), DropIn.On(client), Redsync.On(client))
	}
	for _, name := range peers {
		t.Run(string(name), func(t *testing.T) {
			t.Parallel()
			do, err := new(Clients).Open(Config{Peer: name, Servers: []string{miniredis.RunT(t).Addr()}, Expiry: time.Minute})
			if err != nil {
				t.Fatal(err)
			}
			raw := name.Library() == Raw
			var released atomic.Bool
			second := make(chan error, 1) // buffered, so that the goroutine can end when the test has failed
			err = do(t.Context(), "name", func(context.Context) error {
				go func() {
					second <- do(t.Context(), "name", func(context.Context) error {
						if !released.Load() {
							t.Error("two goroutines held the lock")
						}
						return nil
					})
				}()
				if raw && <-second == nil { // raw clients do not wait
					t.Error("acquired a lock that another goroutine holds")
				}
				released.Store(true)
				return nil
			})
			if err != nil {
				t.Fatal(err)
			}
			if !raw {
				if err := <-second; err != nil {
					t.Error(err)
				}
			}
		})
	}
}

func TestNoWait(t *testing.T) {
	for _, library := range []Library{Default, DropIn, Redsync, FailFast} {
		do, err := new(Clients).Open(Config{Peer: library.On(GoRedis), Servers: []string{miniredis.RunT(t).Addr()}, Expiry: time.Hour, NoWait: true})
		if err != nil {
			t.Fatal(err)
		}
		err = do(t.Context(), "name", func(ctx context.Context) error {
			if do(ctx, "name", func(context.Context) error { return nil }) == nil {
				t.Errorf("%s: got nil for a lock that is taken, want an error", library)
			}
			return nil
		})
		if err != nil {
			t.Errorf("%s: %v", library, err)
		}
	}
}

func TestPeersShareAClient(t *testing.T) {
	servers := []string{miniredis.RunT(t).Addr()}
	var clients Clients
	for _, client := range []Client{GoRedis, AutoPipeline} {
		one, err := clients.sources(Config{Peer: Default.On(client), Servers: servers})
		if err != nil {
			t.Fatal(err)
		}
		if other, err := clients.sources(Config{Peer: Redsync.On(client), Servers: servers}); err != nil || other[0].goRedis != one[0].goRedis {
			t.Errorf("%s: got another client or the error %v, want the same client", client, err)
		}
	}
}
