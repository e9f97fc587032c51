package task

import (
	"context"
	"crypto/rand"
	"fmt"
	"time"

	"github.com/redis/go-redis/v9"
)

// In the invoice task, all processes handle the same orders, and each process proposes an invoice number for each
// order. If the order has no number yet, the process stores its proposal and increments a counter. The counter must be
// incremented only once per order.
var invoice = Task{
	Name: "do it once",
	By:   "SET NX GET",
	OneStep: func(ctx context.Context, client *redis.Client, call int) error {
		mine := rand.Text()
		number, err := invoiceNumber(ctx, client, fmt.Sprint(call), mine)
		return countOwn(ctx, client, number == mine, err)
	},
	Steps: func(ctx context.Context, client *redis.Client, call int) error {
		key := fmt.Sprint("invoice:", call)
		err := client.Get(ctx, key).Err()
		if err == redis.Nil {
			err = client.Set(ctx, key, rand.Text(), 24*time.Hour).Err()
			return countOwn(ctx, client, true, err)
		}
		return err
	},
	Wrong: func(ctx context.Context, client *redis.Client, _ int) (int, error) {
		own, err := client.Get(ctx, "invoices").Int()
		if err != nil {
			return 0, err
		}
		orders, err := client.Keys(ctx, "invoice:*").Result()
		return own - len(orders), err
	},
}

func countOwn(ctx context.Context, client *redis.Client, own bool, err error) error {
	if err != nil || !own {
		return err
	}
	return client.Incr(ctx, "invoices").Err()
}

func invoiceNumber(ctx context.Context, client *redis.Client, order, number string) (string, error) {
	first, err := client.SetArgs(ctx, "invoice:"+order, number, redis.SetArgs{Mode: "NX", Get: true, TTL: 24 * time.Hour}).Result()
	if err == redis.Nil { // there was no result: ours is stored
		return number, nil
	}
	return first, err
}
