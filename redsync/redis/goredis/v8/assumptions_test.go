package goredis_test

import (
	"context"
	"net"
	"testing"
	"time"

	client "github.com/go-redis/redis/v8"

	"github.com/redlatch/redlatch/internal/driver/drivertest"
	"github.com/redlatch/redlatch/internal/goredis/goredistest"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool"
	goredis "github.com/redlatch/redlatch/redsync/redis/goredis/v8"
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
		return opened(t, client.NewClient(&client.Options{Addr: addr, Dialer: dial, PoolSize: 1, ReadTimeout: time.Hour}))
	})
}

func TestAssumedFieldsOfCopies(t *testing.T) {
	single := client.NewClient(&client.Options{Addr: protocoltest.NewServer(t).Addr()})
	defer single.Close()
	goredistest.AssumeCopies(t, single, single.WithContext(t.Context()))
	cluster := client.NewClusterClient(&client.ClusterOptions{})
	defer cluster.Close()
	goredistest.AssumeCopies(t, cluster, cluster.WithContext(t.Context()))
	ring := client.NewRing(&client.RingOptions{})
	defer ring.Close()
	goredistest.AssumeCopies(t, ring, ring.WithContext(t.Context()))
}

func TestAssumedErrorOfAClosedClient(t *testing.T) {
	c := client.NewClient(&client.Options{Addr: protocoltest.NewServer(t).Addr()})
	c.Close()
	drivertest.AssumeClosed(t, goredis.NewPool(c).(pool.Pool))
}

func TestAssumedFieldOfAClosedPool(t *testing.T) {
	goredistest.AssumeClosed(t, client.NewClient(&client.Options{Addr: protocoltest.NewServer(t).Addr()}))
}
