package recipes

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch/pool/memory"
)

// slowAccounts loses updates unless its callers hold the lock of the account.
type slowAccounts struct{ balances sync.Map }

func (a *slowAccounts) Balance(_ context.Context, account string) (int, error) {
	balance, _ := a.balances.LoadOrStore(account, 100)
	time.Sleep(time.Millisecond)
	return balance.(int), nil
}

func (a *slowAccounts) Add(ctx context.Context, account string, amount int) error {
	balance, err := a.Balance(ctx, account)
	a.balances.Store(account, balance+amount)
	return err
}

// Processes that name the same accounts in opposite orders neither deadlock nor lose money.
func TestTransfer(t *testing.T) {
	for _, servers := range [][]*memory.Node{{memory.New()}, {memory.New(), memory.New(), memory.New()}} {
		synctest.Test(t, func(t *testing.T) {
			accounts := new(slowAccounts)
			var processes sync.WaitGroup
			for _, pair := range [][2]string{{"a", "b"}, {"b", "a"}, {"b", "c"}, {"c", "c"}} {
				processes.Go(func() {
					locker := newLocker(servers)
					defer locker.Close(t.Context())
					for range 30 {
						if err := Transfer(t.Context(), locker, accounts, pair[0], pair[1], 1); err != nil {
							t.Error(err)
						}
					}
				})
			}
			processes.Wait()
			locker := newLocker(servers)
			defer locker.Close(t.Context())
			if err := Transfer(t.Context(), locker, accounts, "b", "a", 71); err == nil {
				t.Error("got no error for a transfer of more than the balance")
			}
			for account, want := range map[string]int{"a": 100, "b": 70, "c": 130} {
				if got, _ := accounts.Balance(t.Context(), account); got != want {
					t.Errorf("account %s: got the balance %d, want %d", account, got, want)
				}
			}
		})
	}
}
