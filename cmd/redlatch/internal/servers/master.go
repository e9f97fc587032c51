package servers

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch/internal/goredis"
)

// IsCluster reports whether s is a Redis Cluster.
func (s *Server) IsCluster() bool { return s.options.IsClusterMode }

// Master returns the address of the master that stores the named lock, if s is a Redis Cluster. It returns "" for other
// servers.
func (s *Server) Master(ctx context.Context, name string) (string, error) {
	cluster, ok := s.client.(*redis.ClusterClient)
	if !ok {
		return "", nil
	}
	master, err := cluster.MasterForKey(ctx, name)
	if err != nil {
		return "", err
	}
	return master.Options().Addr, nil
}

// PingMasters pings the masters that have slots until ctx is done, if s is a Redis Cluster. The returned function lists
// the addresses of the masters that have not answered so far.
func (s *Server) PingMasters(ctx context.Context) (silent func() []string) {
	var mu sync.Mutex
	waiting := make(map[string]bool)
	ping := func(master *redis.Client) {
		mu.Lock()
		waiting[master.Options().Addr] = true
		mu.Unlock()
		if err := master.Ping(ctx).Err(); err == nil || isReply(err) {
			mu.Lock()
			defer mu.Unlock()
			delete(waiting, master.Options().Addr)
		}
	}
	if cluster, ok := s.client.(*redis.ClusterClient); ok {
		go func() {
			masters, _ := goredis.SlotOwners(ctx, cluster) // after an error, no master is to blame
			for _, master := range masters {
				go ping(master)
			}
		}()
	}
	return func() []string {
		mu.Lock()
		defer mu.Unlock()
		return slices.Sorted(maps.Keys(waiting))
	}
}
