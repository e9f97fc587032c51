package peer

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
)

// TestLock omits rueidislock, because the test server does not support the CLIENT TRACKING command.
func TestLock(t *testing.T) {
	for _, name := range []string{
		RedlatchRedigo, RedlatchGoRedis, RedlatchRueidis, RedsyncRedigo, RedsyncGoRedis, RedsyncRueidis, RawRedigo, RawRueidis, Redislock,
	} {
		t.Run(name, func(t *testing.T) {
			lock, err := Open(Config{Peer: name, Servers: []string{miniredis.RunT(t).Addr()}, Expiry: time.Minute})
			if err != nil {
				t.Fatal(err)
			}
			unlock, err := lock(t.Context(), "name")
			if err != nil {
				t.Fatal(err)
			}
			var released atomic.Bool
			second := make(chan error, 1) // buffered, so that the goroutine can end when the test has failed
			go func() {
				unlock, err := lock(t.Context(), "name")
				if err == nil && !released.Load() {
					t.Error("two goroutines held the lock")
				}
				if err == nil {
					err = unlock(t.Context())
				}
				second <- err
			}()
			raw := strings.HasPrefix(name, "raw/")
			if raw { // raw clients do not wait
				if err := <-second; err == nil {
					t.Error("acquired a lock that another goroutine holds")
				}
			}
			released.Store(true)
			if err := unlock(t.Context()); err != nil {
				t.Errorf("unlock: %v", err)
			}
			if !raw {
				if err := <-second; err != nil {
					t.Error(err)
				}
			}
		})
	}
}
