package task

import (
	"context"
	"math"

	"github.com/redis/go-redis/v9"
)

var visits = Task{
	Name: "count visits",
	By:   "INCR",
	OneStep: func(ctx context.Context, client *redis.Client, _ int) error {
		_, err := countVisit(ctx, client)
		return err
	},
	Steps: func(ctx context.Context, client *redis.Client, _ int) error {
		n, err := client.Get(ctx, "visits").Int()
		if err != nil && err != redis.Nil {
			return err
		}
		return client.Set(ctx, "visits", n+1, 0).Err()
	},
	Wrong: func(ctx context.Context, client *redis.Client, calls int) (int, error) {
		n, err := client.Get(ctx, "visits").Int()
		return calls - n, err
	},
}

func countVisit(ctx context.Context, client *redis.Client) (visits int64, err error) {
	return client.Incr(ctx, "visits").Result()
}

// price is the cost of each call. It is a binary fraction, so that sums have no rounding errors.
const price = 0.25

var budget = Task{
	Name: "keep to a budget",
	By:   "INCRBYFLOAT",
	OneStep: func(ctx context.Context, client *redis.Client, _ int) error {
		_, err := spend(ctx, client, price, math.MaxFloat64)
		return err
	},
	Steps: func(ctx context.Context, client *redis.Client, _ int) error {
		spent, err := client.Get(ctx, "spent").Float64()
		if err != nil && err != redis.Nil {
			return err
		}
		return client.Set(ctx, "spent", spent+price, 0).Err()
	},
	Wrong: func(ctx context.Context, client *redis.Client, calls int) (int, error) {
		spent, err := client.Get(ctx, "spent").Float64()
		return calls - int(spent/price), err
	},
}

func spend(ctx context.Context, client *redis.Client, amount, budget float64) (allowed bool, err error) {
	spent, err := client.IncrByFloat(ctx, "spent", amount).Result()
	return spent <= budget, err
}
