package task

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/redis/go-redis/v9"
)

var cart = Task{
	Name: "change a document",
	By:   "WATCH, MULTI",
	OneStep: func(ctx context.Context, client *redis.Client, call int) error {
		return addToCart(ctx, client, fmt.Sprint("item ", call%4))
	},
	Steps: func(ctx context.Context, client *redis.Client, call int) error {
		text, err := client.Get(ctx, "cart").Bytes()
		if err != nil && err != redis.Nil {
			return err
		}
		text, err = withItem(text, fmt.Sprint("item ", call%4))
		if err != nil {
			return err
		}
		return client.Set(ctx, "cart", text, 0).Err()
	},
	Wrong: func(ctx context.Context, client *redis.Client, calls int) (int, error) {
		text, err := client.Get(ctx, "cart").Bytes()
		if err != nil {
			return 0, err
		}
		var items map[string]int
		err = json.Unmarshal(text, &items)
		for _, n := range items {
			calls -= n
		}
		return calls, err
	},
}

func addToCart(ctx context.Context, client *redis.Client, item string) error {
	for {
		err := client.Watch(ctx, func(tx *redis.Tx) error {
			cart, err := tx.Get(ctx, "cart").Bytes()
			if err != nil && err != redis.Nil {
				return err
			}
			cart, err = withItem(cart, item) // whatever your program does to it
			if err != nil {
				return err
			}
			_, err = tx.TxPipelined(ctx, func(p redis.Pipeliner) error {
				return p.Set(ctx, "cart", cart, 0).Err()
			})
			return err
		}, "cart")
		if !errors.Is(err, redis.TxFailedErr) { // otherwise another client has changed the cart meanwhile
			return err
		}
	}
}

// withItem adds an item to a cart. The cart is a JSON object.
func withItem(cart []byte, item string) ([]byte, error) {
	items := make(map[string]int)
	if len(cart) > 0 {
		if err := json.Unmarshal(cart, &items); err != nil {
			return nil, err
		}
	}
	items[item]++
	return json.Marshal(items)
}
