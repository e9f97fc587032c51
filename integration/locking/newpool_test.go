package locking

import (
	"reflect"
	"testing"
	"time"

	goredis8 "github.com/go-redis/redis/v8"
	"github.com/go-redsync/redsync/v4"
	redsyncgoredis9 "github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/gomodule/redigo/redis"
	goredis9 "github.com/redis/go-redis/v9"
	"github.com/redis/rueidis"
	"github.com/redis/rueidis/rueidiscompat"

	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/driver/drivertest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	dropin "github.com/redlatch/redlatch/redsync"
	dropinredis "github.com/redlatch/redlatch/redsync/redis"
	dropingoredis8 "github.com/redlatch/redlatch/redsync/redis/goredis/v8"
	dropingoredis9 "github.com/redlatch/redlatch/redsync/redis/goredis/v9"
	dropinredigo "github.com/redlatch/redlatch/redsync/redis/redigo"
	dropinrueidis "github.com/redlatch/redlatch/redsync/redis/rueidis"
)

// Pools over the same connections report the same shared client, even if their wrappers, copies and adapters are new.
func TestSharedClient(t *testing.T) {
	addr := protocoltest.NewServer(t).Addr()
	v9 := goredis9.NewClient(&goredis9.Options{Addr: addr})
	app.CloseAfter(t, v9)
	v8 := goredis8.NewClient(&goredis8.Options{Addr: addr})
	app.CloseAfter(t, v8)
	cluster := goredis8.NewClusterClient(&goredis8.ClusterOptions{Addrs: []string{addr}})
	app.CloseAfter(t, cluster)
	ring := goredis8.NewRing(&goredis8.RingOptions{})
	app.CloseAfter(t, ring)
	r, redigo := app.RueidisOf(t, addr), new(redis.Pool)
	type wrapper struct{ goredis9.UniversalClient }
	type hooked struct{ rueidis.Client }
	type redigoWrapper struct{ *redis.Pool }

	for name, pools := range map[string][]dropinredis.Pool{
		"go-redis 9":         {dropingoredis9.NewPool(v9), dropingoredis9.NewBatchingPool(&wrapper{v9.WithTimeout(time.Hour)})},
		"go-redis 8":         {dropingoredis8.NewPool(v8), dropingoredis8.NewPool(v8.WithContext(t.Context()))},
		"go-redis 8 cluster": {dropingoredis8.NewPool(cluster), dropingoredis8.NewPool(cluster.WithContext(t.Context()))},
		"go-redis 8 ring":    {dropingoredis8.NewPool(ring), dropingoredis8.NewPool(ring.WithContext(t.Context()))},
		"redigo":             {dropinredigo.NewPool(redigo), dropinredigo.NewBatchingPool(&redigoWrapper{redigo})},
		"rueidis": {
			dropinrueidis.NewPool(rueidiscompat.NewAdapter(r)), dropinrueidis.NewBatchingPool(rueidiscompat.NewAdapter(&hooked{r})),
			dropinrueidis.NewPool(prefixingAdapter{rueidiscompat.NewAdapter(r)}),
		},
	} {
		t.Run(name, func(t *testing.T) {
			for _, p := range pools {
				drivertest.WantShared(t, app.NodeOf(pools[0]), app.NodeOf(p))
			}
		})
	}
	drivertest.WantNotifications(t, "wrapped adapter", app.NodeOf(dropinrueidis.NewPool(prefixingAdapter{rueidiscompat.NewAdapter(hooked{r})})))

	// The pools of the original redsync use UnwrapAny.
	for _, test := range []struct {
		client any
		want   dropinredis.Pool
	}{
		{&wrapper{v9.WithTimeout(time.Hour)}, dropingoredis9.NewPool(v9)},
		{struct{ client goredis8.Cmdable }{v8}, dropingoredis8.NewPool(v8)},
		{prefixingAdapter{rueidiscompat.NewAdapter(hooked{r})}, dropinrueidis.NewPool(rueidiscompat.NewAdapter(r))},
		{redigoWrapper{redigo}, dropinredigo.NewPool(redigo)},
	} {
		got := driver.SharedClient(test.client, driver.UnwrapAny(reflect.ValueOf(test.client)))
		if want := test.want.(protocol.Sharer).SharedClient(); got != want {
			t.Errorf("%T: got the shared client %T, want %T", test.client, got, want)
		}
	}
}

// BenchmarkNewPool measures what a program pays if it creates a pool and a Redsync for each request.
func BenchmarkNewPool(b *testing.B) {
	addr := protocoltest.NewServer(b).Addr()
	client := goredis9.NewClient(&goredis9.Options{Addr: addr})
	app.CloseAfter(b, client)
	cluster := goredis9.NewClusterClient(&goredis9.ClusterOptions{Addrs: []string{addr}})
	app.CloseAfter(b, cluster)
	adapter, redigo := rueidiscompat.NewAdapter(app.RueidisOf(b, addr)), new(redis.Pool)
	type wrapper struct{ goredis9.UniversalClient }

	b.Run("redsync", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			redsync.New(redsyncgoredis9.NewPool(client))
		}
	})
	for _, test := range []struct {
		name    string
		newPool func() dropinredis.Pool
	}{
		{"go-redis", func() dropinredis.Pool { return dropingoredis9.NewPool(client) }},
		{"go-redis cluster", func() dropinredis.Pool { return dropingoredis9.NewPool(cluster) }},
		{"go-redis wrapped", func() dropinredis.Pool { return dropingoredis9.NewPool(wrapper{client}) }},
		{"rueidis", func() dropinredis.Pool { return dropinrueidis.NewPool(adapter) }},
		{"rueidis wrapped", func() dropinredis.Pool { return dropinrueidis.NewPool(prefixingAdapter{adapter}) }},
		{"redigo", func() dropinredis.Pool { return dropinredigo.NewPool(redigo) }},
		{"kept pool", func() dropinredis.Pool { return redsyncgoredis9.NewPool(client) }},
	} {
		b.Run(test.name+"/NewPool", func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				test.newPool()
			}
		})
		b.Run(test.name+"/NewPool and New", func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				dropin.New(test.newPool())
			}
		})
	}
}
