package sqltest

import (
	"context"
	"database/sql"
	"errors"
	"math"
	"sync"
	"testing"

	"github.com/redlatch/redlatch/fence"
)

func TestReplicasCreateTheTableAtOnce(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, db *sql.DB) {
		const replicas, starts = 6, 5
		db.SetMaxIdleConns(replicas) // connecting would spread the replicas out
		for range starts {
			if _, err := db.Exec(`DROP TABLE redlatch_fences`); err != nil {
				t.Fatal(err)
			}
			var group sync.WaitGroup
			for range replicas {
				group.Go(func() {
					if err := fence.CreateTable(t.Context(), db); err != nil {
						t.Error(err)
					} else if err := set(db, 5, 1); err != nil {
						t.Errorf("the first write: %v", err)
					}
				})
			}
			group.Wait()
		}
		if err := fence.CreateTable(t.Context(), db); err != nil {
			t.Error(err)
		}
		if err := set(db, 4, 2); !errors.Is(err, fence.ErrStale) {
			t.Errorf("a lower token after another CreateTable: got %v, want ErrStale", err)
		}
	})
}

func TestCreateTableReportsFailure(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, db *sql.DB) {
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if err := fence.CreateTable(ctx, db); !errors.Is(err, context.Canceled) {
			t.Errorf("got %v, want context.Canceled", err)
		}
	})
}

func TestStatementAcceptsOnlyTokens(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, db *sql.DB) {
		if _, err := db.Exec(`INSERT INTO redlatch_fences VALUES ('stored by 0.2.0', 0)`); err != nil {
			t.Fatal(err)
		}
		for _, resource := range []string{"new", "stored by 0.2.0"} {
			for _, step := range []struct {
				token    any // a script passes REDLATCH_FENCE as text
				affected int64
			}{
				{0, 0}, {"0", 0}, {-1, 0}, {int64(math.MinInt64), 0},
				{1, 1}, {0, 0}, {"10", 1}, {"9", 0}, {uint64(1 << 52), 1}, {int64(math.MaxInt64), 1},
			} {
				result, err := db.Exec(fence.Statement, resource, step.token)
				if err != nil {
					t.Fatalf("%s, token %#v: %v", resource, step.token, err)
				}
				if got, err := result.RowsAffected(); got != step.affected || err != nil {
					t.Errorf("%s, token %#v: got %d rows, %v, want %d", resource, step.token, got, err, step.affected)
				}
			}
		}
	})
}
