package recipes

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
	"github.com/bsm/redislock"
	"github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool/goredis"
)

func startServer(t *testing.T) (*miniredis.Miniredis, *redis.Client) {
	server := miniredis.RunT(t)
	client := redis.NewClient(&redis.Options{Addr: server.Addr()})
	t.Cleanup(func() { client.Close() })
	return server, client
}

func TestThreeServersSurviveOneFailure(t *testing.T) {
	failing, a := startServer(t)
	_, b := startServer(t)
	_, c := startServer(t)
	failing.Close()
	if err := LockAndUnlock(t.Context(), LockerOnThreeServers(a, b, c), context.Context.Err); err != nil {
		t.Error(err)
	}
}

func TestRedislockAndRedlatchExcludeEachOther(t *testing.T) {
	_, client := startServer(t)
	locker := redlatch.New(goredis.NewPool(client))
	obtain := func(ctx context.Context) error {
		_, err := redislock.Obtain(ctx, client, "report", time.Minute, nil)
		return err
	}
	if err := InsteadOfObtain(t.Context(), locker, "report", time.Minute, obtain); !errors.Is(err, redislock.ErrNotObtained) {
		t.Errorf("Obtain while redlatch holds the lock: got %v, want ErrNotObtained", err)
	}
	if err := obtain(t.Context()); err != nil {
		t.Fatalf("Obtain after the release: %v", err)
	}
	if err := InsteadOfObtain(t.Context(), locker, "report", time.Minute, obtain); !errors.Is(err, redlatch.ErrTaken) {
		t.Errorf("TryLock while redislock holds the lock: got %v, want ErrTaken", err)
	}
}
