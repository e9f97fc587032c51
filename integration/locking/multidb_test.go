package locking

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
	original "github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool/goredis"
	"github.com/redlatch/redlatch/redsync"
	dropin "github.com/redlatch/redlatch/redsync/redis/goredis/v9"
)

type embeddedClient struct{ redis.UniversalClient }

func TestMultiDBClientLacksOnlyProtections(t *testing.T) {
	options := &redis.Options{Addr: miniredis.RunT(t).Addr(), ReadTimeout: time.Minute}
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
			wantProtectionsRefused(t, redlatch.New(goredis.NewPool(client)), true)
			wantProtectionsRefused(t, redlatch.New(goredis.NewBatchingPool(client)), true)
			wantProtectionsRefused(t, redsync.New(dropin.NewPool(client)).Redlatch(), true)
			wantProtectionsRefused(t, redsync.New(original.NewPool(client)).Redlatch(), false)
		})
	}
}

func wantProtectionsRefused(t *testing.T, l *redlatch.Locker, lists bool) {
	t.Helper()
	l = l.With(redlatch.WithExpiry(time.Hour), redlatch.WithNodeTimeout(time.Minute))
	defer l.Close(t.Context())
	err := l.Do(t.Context(), "job", func(ctx context.Context) error {
		if !lists {
			return nil
		}
		for _, err := range l.List(ctx, "") {
			return err
		}
		return errors.New("List has not found the lock")
	})
	if err != nil {
		t.Errorf("without the guard: got %v, want nil", err)
	}
	if r := l.Check(t.Context(), "job"); r.Err() != nil || !strings.Contains(r.String(), "MultiDBClient") {
		t.Errorf("got\n%v\nwant a warning about the client, and no error", r)
	}
	guarded := l.With(redlatch.WithRestartGuard(time.Hour), redlatch.WithNoWait())
	called := guarded.Do(t.Context(), "job", func(context.Context) error { return nil })
	if checked := guarded.Check(t.Context(), "job").Err(); !errors.Is(called, redlatch.ErrConfig) || !errors.Is(checked, redlatch.ErrConfig) {
		t.Errorf("with the guard: got %v from Do and %v from Check, want ErrConfig", called, checked)
	}
	err = l.Do(t.Context(), "job", func(context.Context) error { return nil }, redlatch.WithStartDelay(time.Hour))
	if !errors.Is(err, redlatch.ErrConfig) {
		t.Errorf("with the start delay: got %v, want ErrConfig", err)
	}
}
