package goredis_test

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch/internal/driver"
	"github.com/redlatch/redlatch/internal/driver/drivertest"
	"github.com/redlatch/redlatch/internal/goredis/goredistest"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/goredis"
)

func TestAssumedStats(t *testing.T) { goredistest.AssumeStats(t, kinds["plain"]) }

func TestAssumedMarshalBinaryOfAMark(t *testing.T) {
	for _, kind := range []string{"plain", "batching", "ring", "cluster"} {
		t.Run(kind, func(t *testing.T) { goredistest.AssumeMark(t, kinds[kind]) })
	}
}

func TestAssumedMarshalBinaryOfAStamp(t *testing.T) {
	goredistest.AssumeStamp(t, func(addr string, dialling func()) pool.Pool {
		dial := func(context.Context, string, string) (net.Conn, error) {
			dialling()
			return net.Dial("tcp", addr)
		}
		return opened(t, redis.NewClient(&redis.Options{Addr: addr, Dialer: dial, PoolSize: 1, ReadTimeout: time.Hour}))
	})
}

func TestAssumedFieldsOfCopies(t *testing.T) {
	client := newClient(t, protocoltest.NewServer(t).Addr())
	goredistest.AssumeCopies(t, client, client.WithTimeout(time.Hour))
}

func TestAssumedFieldsOfARing(t *testing.T) {
	ring := redis.NewRing(&redis.RingOptions{Addrs: map[string]string{"a": protocoltest.NewServer(t).Addr(), "b": protocoltest.NewServer(t).Addr()}, HeartbeatFrequency: time.Hour})
	defer ring.Close()
	ring.SetAddrs(map[string]string{"c": protocoltest.NewServer(t).Addr()})
	partial := driver.RingsOf([]any{ring}).Partial()
	drivertest.Assume(t, "a Ring has its servers in the private fields mu, shards, hash and numShard of sharding", partial, false)
}

func TestAssumedFieldOfAZeroClient(t *testing.T) {
	found := driver.Unwrap[redis.Client, redis.Cmdable](new(redis.Client))
	drivertest.Assume(t, "the private field baseClient of a zero Client is a nil pointer", len(found) == 0, true)
}

func TestAssumedFieldOfAnAutoPipeliner(t *testing.T) {
	client := newClient(t, protocoltest.NewServer(t).Addr())
	behind := driver.Pipelined(pipeliner(t, client.AutoPipeline))
	drivertest.Assume(t, "an AutoPipeliner has its client in the private field pipeliner", behind == client, true)
}

func TestAssumedErrorOfAFullPool(t *testing.T) {
	client := redis.NewClient(&redis.Options{Addr: protocoltest.NewServer(t).Addr(), PoolSize: 2, MaxActiveConns: 1, MaxRetries: -1, ReadTimeout: time.Hour})
	node := opened(t, client)
	only := client.Conn()
	defer only.Close()
	if err := only.Ping(t.Context()).Err(); err != nil {
		t.Fatal(err)
	}
	drivertest.AssumeExhausted(t, node)
}

func TestAssumedErrorOfAClosedClient(t *testing.T) {
	client := newClient(t, protocoltest.NewServer(t).Addr())
	client.Close()
	drivertest.AssumeClosed(t, goredis.NewPool(client))
}

func TestAssumedFieldOfAClosedPool(t *testing.T) {
	goredistest.AssumeClosed(t, redis.NewClient(&redis.Options{Addr: protocoltest.NewServer(t).Addr()}))
}
