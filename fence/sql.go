package fence

import (
	"context"
	"database/sql"
	"fmt"
	"math"
)

// Schema is the statement that creates the table for [SQL], unless the table exists. The table stores the greatest
// fencing token of each resource. The statement works with SQLite and PostgreSQL.
//
// On PostgreSQL, the statement can fail if several replicas run it at the same time. Call [CreateTable] instead, or run
// the statement again after an error. In a transaction, run "SELECT pg_advisory_xact_lock(KEY)" first, with any number
// as KEY that all replicas share.
const Schema = `CREATE TABLE IF NOT EXISTS redlatch_fences (
	resource TEXT PRIMARY KEY,
	fence    BIGINT NOT NULL
)`

// CreateTable creates the table of [Schema], unless the table exists. Several replicas can call CreateTable at the same
// time. With SQLite, set busy_timeout, so that the replicas wait for each other.
func CreateTable(ctx context.Context, db *sql.DB) error {
	_, err := db.ExecContext(ctx, Schema)
	if err != nil {
		// PostgreSQL reports a conflict only after the other replica has committed, so a second try finds the table.
		// The error has one of three codes, and database/sql has no portable way to read them.
		_, err = db.ExecContext(ctx, Schema)
	}
	if err != nil {
		return fmt.Errorf("fence: cannot create the table redlatch_fences: %w", err)
	}
	return nil
}

// Statement is the query that the [SQL] function executes. Use it if your program does not use database/sql. $1 is the
// resource, and $2 is the fencing token. The statement stores the token and affects one row. If a greater token was
// used before, or if the token is 0 or negative, it affects no row: roll the transaction back in that case. The
// statement works with SQLite and PostgreSQL.
const Statement = `INSERT INTO redlatch_fences (resource, fence) SELECT $1, CAST($2 AS BIGINT) WHERE CAST($2 AS BIGINT) > 0
ON CONFLICT (resource) DO UPDATE SET fence = excluded.fence WHERE redlatch_fences.fence <= excluded.fence`

// SQL checks a fencing token in the transaction that writes the protected data. It returns nil if no committed
// transaction has used a greater token for the same resource. Call SQL before the transaction writes. If SQL returns an
// error, roll the transaction back. Commit soon, because other transactions that call SQL for the same resource wait
// until this transaction has ended.
//
//	tx, err := db.BeginTx(ctx, nil)
//	…
//	defer tx.Rollback()
//	if err := fence.SQL(ctx, tx, "account 7", mutex.Fence()); err != nil {
//		return err
//	}
//	if _, err := tx.ExecContext(ctx, `UPDATE account SET balance = $1 WHERE id = 7`, balance); err != nil {
//		return err
//	}
//	return tx.Commit()
//
// [An example] shows how to use SQL with a lock.
//
// The database must be SQLite or PostgreSQL, with the table of [CreateTable]. At isolation levels above READ
// COMMITTED, PostgreSQL returns an error to one of two transactions that call SQL at the same time. In SQLite, only one
// transaction writes at a time. The other transactions wait for up to busy_timeout, and then fail.
//
// Instead of calling SQL, you can store the fencing token in a column of the row that the lock protects. The column
// must not be NULL, because a comparison with NULL rejects every token:
//
//	ALTER TABLE account ADD COLUMN fence BIGINT NOT NULL DEFAULT 0
//
// A single statement can then compare the token, store it and write the data. This statement affects no row if a
// greater token was used before, if the token is 0, or if the protected row does not exist:
//
//	UPDATE account SET balance = $1, fence = $2 WHERE id = 7 AND fence <= $2 AND $2 > 0
//
// [An example]: https://github.com/redlatch/redlatch/blob/main/integration/sqltest/example_test.go
func SQL(ctx context.Context, tx *sql.Tx, resource string, fence uint64) error {
	switch {
	case fence == 0:
		return ErrNone
	case fence > math.MaxInt64:
		return fmt.Errorf("fence: invalid fencing token %d: greater than a BIGINT", fence)
	}
	result, err := tx.ExecContext(ctx, Statement, resource, int64(fence))
	if err != nil {
		return fmt.Errorf("fence: %w", err)
	}
	switch affected, err := result.RowsAffected(); {
	case err != nil:
		return fmt.Errorf("fence: %w", err)
	case affected > 0:
		return nil
	}
	var highest int64
	row := tx.QueryRowContext(ctx, `SELECT fence FROM redlatch_fences WHERE resource = $1`, resource)
	if err := row.Scan(&highest); err != nil {
		return fmt.Errorf("%w; cannot read that token: %w", ErrStale, err)
	}
	return &StaleError{fence, uint64(highest)}
}
