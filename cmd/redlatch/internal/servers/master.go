package servers

import (
	"context"

	"github.com/redis/go-redis/v9"
)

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
