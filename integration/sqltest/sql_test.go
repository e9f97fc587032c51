package sqltest

import (
	"context"
	"database/sql"
	"errors"
	"os"
	"path/filepath"
	"sync"
	"testing"

	_ "github.com/jackc/pgx/v5/stdlib"
	_ "modernc.org/sqlite"

	"github.com/redlatch/redlatch/fence"
)

// onEachDatabase runs the test on every available database, with new tables.
func onEachDatabase(t *testing.T, f func(t *testing.T, db *sql.DB)) {
	file := filepath.Join(t.TempDir(), "db")
	databases := map[string][2]string{
		"SQLite": {"sqlite", "file:" + file + "?_pragma=busy_timeout(60000)&_pragma=journal_mode(wal)&_txlock=immediate"},
	}
	if address := os.Getenv("REDLATCH_POSTGRES"); address != "" {
		databases["PostgreSQL"] = [2]string{"pgx", address}
	}
	for name, d := range databases {
		t.Run(name, func(t *testing.T) {
			db, err := sql.Open(d[0], d[1])
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { db.Close() })
			for _, statement := range []string{
				`DROP TABLE IF EXISTS redlatch_fences`, `DROP TABLE IF EXISTS account`,
				fence.Schema, fence.Schema,
				`CREATE TABLE account (id BIGINT PRIMARY KEY, balance BIGINT NOT NULL)`,
				`INSERT INTO account VALUES (7, 0)`,
				`ALTER TABLE account ADD COLUMN fence BIGINT NOT NULL DEFAULT 0`,
			} {
				if _, err := db.Exec(statement); err != nil {
					t.Fatalf("%s: %v", statement, err)
				}
			}
			f(t, db)
		})
	}
}

// set changes the balance as a lock holder would: it checks the fencing token n and writes in the same transaction.
func set(db *sql.DB, n uint64, balance int) error {
	ctx := context.Background()
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	if err := fence.SQL(ctx, tx, "account 7", n); err != nil {
		return err
	}
	if _, err := tx.ExecContext(ctx, `UPDATE account SET balance = $1 WHERE id = 7`, balance); err != nil {
		return err
	}
	return tx.Commit()
}

// wantBalance checks the balance in the database.
func wantBalance(t *testing.T, db *sql.DB, want int) {
	t.Helper()
	var got int
	if err := db.QueryRow(`SELECT balance FROM account WHERE id = 7`).Scan(&got); err != nil || got != want {
		t.Errorf("the balance is %d, %v, want %d", got, err, want)
	}
}

func TestSQLRejectsStaleTokens(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, db *sql.DB) {
		for i, n := range []uint64{1, 1, 5, 5, 1 << 52} {
			if err := set(db, n, i); err != nil {
				t.Errorf("%d: %v", n, err)
			}
			wantBalance(t, db, i)
		}
		err := set(db, 1<<52-1, 100)
		var stale *fence.StaleError
		if !errors.Is(err, fence.ErrStale) || !errors.As(err, &stale) || stale.Fence != 1<<52-1 || stale.Highest != 1<<52 {
			t.Errorf("got %v, want a StaleError", err)
		}
		if err := set(db, 0, 100); !errors.Is(err, fence.ErrNone) {
			t.Errorf("without a fencing token: got %v, want ErrNone", err)
		}
		if err := set(db, 1<<63, 100); err == nil || errors.Is(err, fence.ErrStale) {
			t.Errorf("a fencing token that is too great for the table: got %v, want an error other than ErrStale", err)
		}
		wantBalance(t, db, 4)
	})
}

// If a transaction is rolled back, its fencing token is not stored. Each resource has its own tokens.
func TestSQLIsPartOfTheTransaction(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, db *sql.DB) {
		ctx := context.Background()
		tx, err := db.BeginTx(ctx, nil)
		if err != nil {
			t.Fatal(err)
		}
		if err := fence.SQL(ctx, tx, "account 7", 10); err != nil {
			t.Error(err)
		}
		if err := fence.SQL(ctx, tx, "account 7", 9); !errors.Is(err, fence.ErrStale) {
			t.Errorf("a lower token in the same transaction: got %v, want ErrStale", err)
		}
		if err := fence.SQL(ctx, tx, "account 8", 9); err != nil {
			t.Errorf("a lower token for another resource: %v", err)
		}
		if err := tx.Rollback(); err != nil {
			t.Fatal(err)
		}
		if err := set(db, 9, 1); err != nil {
			t.Errorf("after a rollback: %v", err)
		}
	})
}

func TestSQLWithoutItsTable(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, db *sql.DB) {
		if _, err := db.Exec(`DROP TABLE redlatch_fences`); err != nil {
			t.Fatal(err)
		}
		if err := set(db, 1, 1); err == nil || errors.Is(err, fence.ErrStale) {
			t.Errorf("got %v, want an error other than ErrStale", err)
		}
		wantBalance(t, db, 0)
	})
}

// Several holders write at the same time. At the end, the database contains the write with the highest fencing token.
// The database rejects a write only if an earlier write had a higher token.
func TestSQLConcurrently(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, db *sql.DB) {
		const holders, writes = 8, 20
		var group sync.WaitGroup
		for h := 1; h <= holders; h++ {
			group.Go(func() {
				for range writes {
					err := set(db, uint64(h), h)
					var stale *fence.StaleError
					switch {
					case err == nil:
					case errors.As(err, &stale) && stale.Fence == uint64(h) && stale.Highest > stale.Fence:
						return
					default:
						t.Errorf("holder %d: %v", h, err)
						return
					}
				}
			})
		}
		group.Wait()
		wantBalance(t, db, holders)
	})
}

// If a row has a column for the fencing token, one statement can compare the token, store it, and write the data.
func TestSQLInOneStatement(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, db *sql.DB) {
		write := func(n uint64, balance int) int64 {
			result, err := db.Exec(`UPDATE account SET balance = $1, fence = $2 WHERE id = 7 AND fence <= $2 AND $2 > 0`, balance, int64(n))
			if err != nil {
				t.Fatal(err)
			}
			affected, err := result.RowsAffected()
			if err != nil {
				t.Fatal(err)
			}
			return affected
		}
		for i, step := range []struct {
			fence    uint64
			affected int64
			balance  int
		}{{0, 0, 0}, {5, 1, 1}, {5, 1, 2}, {4, 0, 2}, {1 << 52, 1, 4}} {
			if got := write(step.fence, i); got != step.affected {
				t.Errorf("step %d: got %d changed rows, want %d", i, got, step.affected)
			}
			wantBalance(t, db, step.balance)
		}
	})
}

// A write waits until an earlier transaction has ended. If the transaction had a higher fencing token, the database
// then rejects the write.
func TestSQLWaitsForTransaction(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, db *sql.DB) {
		ctx := context.Background()
		tx, err := db.BeginTx(ctx, nil)
		if err != nil {
			t.Fatal(err)
		}
		if err := fence.SQL(ctx, tx, "account 7", 10); err != nil {
			t.Fatal(err)
		}
		result := make(chan error, 1)
		go func() { result <- set(db, 9, 9) }()
		if _, err := tx.Exec(`UPDATE account SET balance = 10 WHERE id = 7`); err != nil {
			t.Error(err)
		}
		select {
		case err := <-result:
			t.Errorf("the write has not waited for the transaction: %v", err)
		default:
		}
		if err := tx.Commit(); err != nil {
			t.Fatal(err)
		}
		if err := <-result; !errors.Is(err, fence.ErrStale) {
			t.Errorf("got %v, want ErrStale", err)
		}
		wantBalance(t, db, 10)
		if err := set(db, 11, 11); err != nil {
			t.Error(err)
		}
	})
}
