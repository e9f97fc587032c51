package locking

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
	original "github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/pool/goredis"
	"github.com/redlatch/redlatch/pool/memory"
	"github.com/redlatch/redlatch/redsync"
	dropin "github.com/redlatch/redlatch/redsync/redis/goredis/v9"
)

type embeddedClient struct{ redis.UniversalClient }

func TestOnlyTheDropInAcceptsAMultiDBClient(t *testing.T) {
	server := miniredis.RunT(t)
	options := &redis.Options{Addr: server.Addr(), ReadTimeout: time.Minute}
	multi, err := redis.NewMultiDBClient(t.Context(), &redis.MultiDBOptions{
		Clients:             []redis.MultiDBClientConfig{{Options: options, Weight: 1}},
		HealthCheckInterval: time.Hour, HealthCheckTimeout: time.Minute,
	})
	if err != nil {
		t.Fatal(err)
	}
	defer multi.Close()
	pipeliner, err := multi.AutoPipeline()
	if err != nil {
		t.Fatal(err)
	}
	for name, client := range map[string]redis.UniversalClient{
		"bare": multi, "wrapped": embeddedClient{multi}, "pipeliner": pipeliner, "wrapped pipeliner": &embeddedClient{pipeliner},
	} {
		t.Run(name, func(t *testing.T) {
			ours, theirs := redsync.New(dropin.NewPool(client)), redsync.New(original.NewPool(client))
			wantDropInToLock(t, ours)
			wantDropInToLock(t, theirs)
			ours.Redlatch().Close(t.Context()) // waits for the commands in the background
			theirs.Redlatch().Close(t.Context())

			before := server.CommandCount()
			wantMultiDBRefused(t, redlatch.New(goredis.NewPool(client)))
			wantMultiDBRefused(t, redlatch.New(memory.New(), goredis.NewBatchingPool(client), memory.New()))
			wantMultiDBRefused(t, redsync.New(dropin.NewPool(client)).Redlatch())
			wantMultiDBRefused(t, redsync.New(original.NewPool(client)).Redlatch())
			if got := server.CommandCount() - before; got != 0 {
				t.Errorf("got %d commands, want none", got)
			}
		})
	}
}

func wantMultiDBRefused(t *testing.T, l *redlatch.Locker) {
	t.Helper()
	defer l.Close(t.Context())
	_, held := l.Hold(t.Context(), "job")
	_, status := l.Status(t.Context(), "job")
	_, list := app.Listed(t, l, "")
	for call, err := range map[string]error{
		"Do": l.Do(t.Context(), "job", app.NoWork), "Lead": l.Lead(t.Context(), "job", app.NoWork), "Hold": held,
		"Lock": l.NewMutex("job").Lock(t.Context()), "Unlock": l.NewMutex("job", redlatch.WithValue("v")).Unlock(t.Context()),
		"Status": status, "List": list, "Check": l.Check(t.Context(), "job").Err(),
	} {
		if !errors.Is(err, redlatch.ErrConfig) || !strings.Contains(err.Error(), "MultiDBClient") || !strings.Contains(err.Error(), "one server") {
			t.Errorf("%s: got %v, want ErrConfig with advice", call, err)
		}
	}
}

func wantDropInToLock(t *testing.T, rs *redsync.Redsync) {
	t.Helper()
	m := rs.NewMutex("job", redsync.WithExpiry(time.Hour))
	if err := m.Lock(); err != nil {
		t.Fatalf("got %v from the drop-in, want nil", err)
	}
	if ok, err := m.Unlock(); !ok {
		t.Errorf("got %v from the drop-in's Unlock, want nil", err)
	}
}
