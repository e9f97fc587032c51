package goredis

import (
	"context"
	"sync"
)

// A Cluster is a *redis.ClusterClient. C is the client of one server.
type Cluster[C comparable] interface {
	ForEachMaster(ctx context.Context, visit func(context.Context, C) error) error
	MasterForKey(ctx context.Context, key string) (C, error)
}

// clusterSlots is the number of slots of a Redis Cluster.
const clusterSlots = 16384

// SlotOwners reloads the slots of a cluster client, and returns the masters that have slots. ForEachMaster of go-redis
// 9.24 also visits the others, such as a dead master after its failover.
//
// SlotOwners looks the slots up in the client's own table, because the client can know a server under another address
// than the cluster reports. If that table has no usable master for a slot, SlotOwners returns all masters, so that the
// caller cannot overlook a failed one.
func SlotOwners[C comparable](ctx context.Context, cluster Cluster[C]) ([]C, error) {
	var mu sync.Mutex
	var masters []C
	hasSlots := make(map[C]bool)
	err := cluster.ForEachMaster(ctx, func(_ context.Context, master C) error {
		mu.Lock()
		defer mu.Unlock()
		masters = append(masters, master)
		hasSlots[master] = false
		return nil
	})
	if err != nil {
		return nil, err
	}
	var owners []C
	for i := 0; i < clusterSlots && len(owners) < len(masters); i++ {
		key := string([]byte{byte(i >> 8), byte(i)}) // CRC16 gives each of these keys another slot
		owner, err := cluster.MasterForKey(ctx, key)
		found, isMaster := hasSlots[owner]
		if err != nil || !isMaster {
			return masters, nil
		}
		if !found {
			hasSlots[owner] = true
			owners = append(owners, owner)
		}
	}
	return owners, nil
}
