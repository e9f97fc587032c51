package sqltest

import (
	"context"
	"database/sql"
	"testing"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/fence"
	"github.com/redlatch/redlatch/pool/memory"
)

// payInterest changes accounts while it holds a lock. If a later holder of the lock has already written, the database
// rejects the write.
func payInterest(ctx context.Context, locker *redlatch.Locker, database *sql.DB) error {
	return locker.Do(ctx, "accounts", func(ctx context.Context) error {
		tx, err := database.BeginTx(ctx, nil)
		if err != nil {
			return err
		}
		defer tx.Rollback()
		// Fails if a later holder of the lock has already written.
		if err := fence.SQL(ctx, tx, "accounts", redlatch.FenceOf(ctx, "accounts")); err != nil {
			return err
		}
		if _, err := tx.ExecContext(ctx, "UPDATE account SET balance = balance * 1.01"); err != nil {
			return err
		}
		return tx.Commit()
	}, redlatch.WithFence())
}

func TestPayInterest(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, db *sql.DB) {
		if err := set(db, 1, 100); err != nil {
			t.Fatal(err)
		}
		if err := payInterest(t.Context(), redlatch.New(memory.New(), memory.New(), memory.New()), db); err != nil {
			t.Error(err)
		}
		wantBalance(t, db, 101)
	})
}
