package locking

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch/fence"
	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
)

// fenceClients returns functions that send a script to s. There is a function for each driver, and another function
// that uses redigo without a driver.
func fenceClients(t *testing.T, s *servers.Server) map[string]fence.Redis {
	p := app.RedigoPool(t, s)
	all := map[string]fence.Redis{
		"redigo without a driver": func(ctx context.Context, script string, keys []string, args ...any) (any, error) {
			conn, err := p.GetContext(ctx)
			if err != nil {
				return nil, err
			}
			defer conn.Close()
			return redis.NewScript(len(keys), script).DoContext(ctx, conn, redis.Args{}.AddFlat(keys).AddFlat(args)...)
		},
	}
	for name, driver := range app.PatientDrivers {
		all[name] = fence.OnPool(driver(t, s.Addr()))
	}
	return all
}

// The server rejects a write if an earlier write had a higher fencing token. The test uses every client library.
func TestServerRejectsStaleTokens(t *testing.T) {
	suite.OnNodes(t, []int{1}, func(t *testing.T, nodes []*servers.Server) {
		s := nodes[0]
		ctx := suite.Context(t)
		for name, r := range fenceClients(t, s) {
			t.Run(name, func(t *testing.T) {
				admin.All(t, nodes, admin.Command("FLUSHALL"))
				set := func(n uint64, value string) error { return r.Set(ctx, "{file}:fence", n, "{file}", value) }
				wantStale := func(err error, late, highest uint64) {
					t.Helper()
					var refused *fence.StaleError
					if !errors.Is(err, fence.ErrStale) || !errors.As(err, &refused) || refused.Fence != late || refused.Highest != highest {
						t.Errorf("got %v, want a StaleError for the token %d after %d", err, late, highest)
					}
				}
				wantValues := func(err error, value, highest string) {
					t.Helper()
					if err != nil {
						t.Error(err)
					}
					got, err := redis.Strings(s.Do("MGET", "{file}", "{file}:fence"))
					if err != nil || !slices.Equal(got, []string{value, highest}) {
						t.Errorf("got the values %q, %v, want %q and %q", got, err, value, highest)
					}
				}
				wantValues(set(9, "a"), "a", "9")
				wantValues(set(9, "b"), "b", "9")
				wantValues(set(10, "c"), "c", "10")
				wantStale(set(9, "d"), 9, 10) // the tokens are compared as numbers, not as strings
				wantValues(nil, "c", "10")
				wantValues(set(1<<53+1, "e"), "e", "9007199254740993")
				wantStale(set(1<<53, "f"), 1<<53, 1<<53+1) // a float64 cannot distinguish these numbers
				wantValues(set(1<<64-1, "g"), "g", "18446744073709551615")
				wantStale(r.Check(ctx, "{file}:fence", 1<<64-2), 1<<64-2, 1<<64-1)
				wantValues(r.Check(ctx, "{file}:fence", 1<<64-1), "g", "18446744073709551615")

				reply, err := r.Run(ctx, "{list}:fence", 5, "return redis.call('RPUSH', KEYS[1], ARGV[1], ARGV[2], #KEYS, #ARGV)", []string{"{list}"}, "x", "y")
				if reply != int64(4) || err != nil {
					t.Errorf("Run: got %v, %v, want 4", reply, err)
				}
				_, err = r.Run(ctx, "{list}:fence", 4, "return redis.call('DEL', KEYS[1])", []string{"{list}"})
				wantStale(err, 4, 5)
				list, err := redis.Strings(s.Do("LRANGE", "{list}", 0, -1))
				if err != nil || !slices.Equal(list, []string{"x", "y", "1", "2"}) {
					t.Errorf("got the list %q, %v, want x, y, and the numbers of the script's own keys and arguments", list, err)
				}

				// If the key holds no fencing token, or the script fails, the error is not ErrStale.
				admin.All(t, nodes, admin.Command("SET", "{odd}:fence", "eleven"))
				if err := r.Check(ctx, "{odd}:fence", 1); err == nil || errors.Is(err, fence.ErrStale) {
					t.Errorf("a key that holds no fencing token: got %v, want an error other than ErrStale", err)
				}
				if _, err := r.Run(ctx, "{list}:fence", 7, "return redis.call('INCR', KEYS[1])", []string{"{list}"}); err == nil || errors.Is(err, fence.ErrStale) {
					t.Errorf("a script that fails: got %v, want an error other than ErrStale", err)
				}
				wantStale(r.Check(ctx, "{list}:fence", 6), 6, 7)
			})
		}
	})
}
