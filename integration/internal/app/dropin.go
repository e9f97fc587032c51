package app

import (
	"testing"

	redsyncredis "github.com/go-redsync/redsync/v4/redis"
	redsyncredigo "github.com/go-redsync/redsync/v4/redis/redigo"
	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch/integration/servers"
	dropin "github.com/redlatch/redlatch/redsync"
	dropinredigo "github.com/redlatch/redlatch/redsync/redis/redigo"
)

// There are two ways in which a program can switch from redsync to the drop-in replacement.
const (
	RootReplaced = "root replaced" // the program replaces only redsync's root package and keeps redsync's pools
	AllReplaced  = "all replaced"  // the program replaces both the root package and the pools
)

// DropinPools contains a function for RootReplaced and a function for AllReplaced. Each function returns a pool that
// the drop-in replacement can use.
var DropinPools = map[string]func(*redis.Pool) redsyncredis.Pool{
	RootReplaced: func(p *redis.Pool) redsyncredis.Pool { return redsyncredigo.NewPool(p) },
	AllReplaced:  func(p *redis.Pool) redsyncredis.Pool { return dropinredigo.NewPool(p) },
}

// These options of the drop-in replacement have the same effect as LongTimeout, MediumTimeout and ShortTimeout.
var (
	LongTimeoutDropin   = dropin.WithRedlatch(LongTimeout)
	MediumTimeoutDropin = dropin.WithRedlatch(MediumTimeout)
	ShortTimeoutDropin  = dropin.WithRedlatch(ShortTimeout)
)

// DropinOn returns a Redsync of the drop-in replacement for the given nodes, and the redigo pools that it uses.
func DropinOn(t testing.TB, nodes []*servers.Server, replacement string) (*dropin.Redsync, []*redis.Pool) {
	var redigos []*redis.Pool
	var pools []redsyncredis.Pool
	for i, s := range nodes {
		redigos = append(redigos, RedigoPool(t, s))
		pools = append(pools, DropinPools[replacement](redigos[i]))
	}
	return dropin.New(pools...), redigos
}
