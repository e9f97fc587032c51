package task

import (
	"context"

	"github.com/redis/go-redis/v9"
)

// The keys of both accounts are in the same slot of a Redis Cluster. Each call moves an amount of 1 from the first
// account to the second account. The first account has enough money for all calls.
const (
	accountA, accountB = "{account}:a", "{account}:b"
	plenty             = 1_000_000_000
)

var transfer = Task{
	Name: "move an amount, if there is enough",
	By:   "a script",
	Before: func(ctx context.Context, client *redis.Client) error {
		return client.MSet(ctx, accountA, plenty, accountB, 0).Err()
	},
	OneStep: func(ctx context.Context, client *redis.Client, _ int) error {
		_, err := pay(ctx, client, accountA, accountB, 1)
		return err
	},
	Steps: func(ctx context.Context, client *redis.Client, _ int) error {
		from, err := client.Get(ctx, accountA).Int()
		if err != nil || from < 1 {
			return err
		}
		to, err := client.Get(ctx, accountB).Int()
		if err != nil {
			return err
		}
		return client.MSet(ctx, accountA, from-1, accountB, to+1).Err()
	},
	Wrong: func(ctx context.Context, client *redis.Client, calls int) (int, error) {
		arrived, err := client.Get(ctx, accountB).Int()
		return calls - arrived, err
	},
}

var payScript = redis.NewScript(`
	if tonumber(redis.call("GET", KEYS[1]) or 0) < tonumber(ARGV[1]) then
		return 0
	end
	redis.call("DECRBY", KEYS[1], ARGV[1])
	redis.call("INCRBY", KEYS[2], ARGV[1])
	return 1`)

func pay(ctx context.Context, client *redis.Client, from, to string, amount int) (paid bool, err error) {
	return payScript.Run(ctx, client, []string{from, to}, amount).Bool()
}
