package goredis

import (
	"testing"

	client "github.com/go-redis/redis/v7"

	"github.com/redlatch/redlatch/internal/driver/drivertest"
	"github.com/redlatch/redlatch/internal/goredis/goredistest"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/pooltest"
)

func TestAssumedStats(t *testing.T) { goredistest.AssumeStats(t, kinds["plain"]) }

func TestAssumedFieldsOfCopies(t *testing.T) {
	single := client.NewClient(&client.Options{Addr: pooltest.NewServer(t).Addr()})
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
	c := client.NewClient(&client.Options{Addr: pooltest.NewServer(t).Addr()})
	c.Close()
	drivertest.AssumeClosed(t, NewPool(c).(pool.Pool))
}
