package recipes

import (
	"context"
	"errors"

	"github.com/redlatch/redlatch"
)

// Accounts stores the balance of each account.
type Accounts interface {
	Balance(ctx context.Context, account string) (int, error)
	Add(ctx context.Context, account string, amount int) error
}

// Transfer moves an amount between two accounts, if the first account has enough money.
func Transfer(ctx context.Context, locker *redlatch.Locker, accounts Accounts, from, to string, amount int) error {
	return locker.DoAll(ctx, []string{"lock:account:" + from, "lock:account:" + to}, func(ctx context.Context) error {
		balance, err := accounts.Balance(ctx, from)
		if err != nil {
			return err
		}
		if balance < amount {
			return errors.New("the balance is too low")
		}
		if err := accounts.Add(ctx, from, -amount); err != nil {
			return err
		}
		return accounts.Add(ctx, to, amount)
	})
}
