package redsync

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	dropin "github.com/redlatch/redlatch/redsync"
)

// patientDropin returns a mutex of the drop-in that does not run out of tries.
func patientDropin(t *testing.T, nodes []*servers.Server, replacement string) *dropin.Mutex {
	rs, _ := app.DropinOn(t, nodes, replacement)
	app.ClosingLocker(t, rs.Redlatch())
	return rs.NewMutex("lock", app.LongTimeoutDropin, dropin.WithTries(1000))
}

func TestReadersExcludeRedsyncAndDropin(t *testing.T) {
	suite.OnNodes(t, suite.OneAndThree, func(t *testing.T, nodes []*servers.Server) {
		readers := app.ReadersOn(t, nodes)
		writers := []mutex{newMutexFuncs(t, nodes)["redsync"]("lock", ""), patientDropin(t, nodes, app.AllReplaced)}
		for i, writer := range writers {
			reader := app.HoldLock(t, readers)
			if writer.TryLock() == nil {
				t.Fatalf("writer %d holds the lock beside a reader", i)
			}
			suite.Must(t, reader.Release())
			expect.Eventually(t, "the writer holds the lock", func() bool { return writer.Lock() == nil })
			expect.ErrorIs(t, "a reader", readers.Do(t.Context(), "lock", app.NoWork, redlatch.WithNoWait()), redlatch.ErrTaken)
			suite.Must(t, unlockWriter(writer))
		}
		var data app.Catalog
		ctx := suite.Context(t)
		suite.Must(t, suite.Concurrently(len(writers)+3, func(i int) (err error) {
			for n := 0; n < 5 && err == nil; n++ {
				if i < len(writers) {
					err = writeOnce(ctx, writers[i], &data)
				} else {
					err = readers.Do(ctx, "lock", data.Read)
				}
			}
			return err
		}))
		expect.NothingLeft(t, nodes)
	})
}

// writeOnce tries to acquire the lock until ctx ends, and writes while it holds the lock.
func writeOnce(ctx context.Context, m mutex, data *app.Catalog) error {
	for err := m.Lock(); err != nil; err = m.Lock() {
		if ctx.Err() != nil {
			return err
		}
		time.Sleep(time.Millisecond) // redsync can only poll
	}
	return errors.Join(data.Write(ctx), unlockWriter(m))
}

// unlockWriter ignores the errors that redsync reports for a minority of the servers.
func unlockWriter(m mutex) error {
	if ok, err := m.Unlock(); !ok {
		return fmt.Errorf("the release has failed: %w", err)
	}
	return nil
}

// A reader releases the lock only after the next reader has acquired it or was refused, so the lock is never free by chance.
func TestDropinBesideOverlappingReaders(t *testing.T) {
	suite.OnNodes(t, suite.OneAndThree, func(t *testing.T, nodes []*servers.Server) {
		readers := app.ReadersOn(t, nodes)
		for _, replacement := range replacements {
			reader, writer := app.HoldLock(t, readers), patientDropin(t, nodes, replacement)
			done := make(chan error, 1)
			go func() { done <- writer.LockContext(t.Context()) }()
			expect.Eventually(t, replacement+": the drop-in holds the lock", func() bool {
				next, err := readers.Hold(t.Context(), "lock", redlatch.WithNoWait())
				if err != nil {
					expect.ErrorIs(t, "a reader", err, redlatch.ErrTaken)
				}
				acquired := len(done) > 0
				if acquired && (reader != nil || next != nil) {
					t.Fatalf("%s: got %v beside a reader, want the drop-in to wait", replacement, <-done)
				}
				if reader != nil {
					suite.Must(t, reader.Release())
				}
				reader = next
				return acquired
			})
			suite.Must(t, <-done)
			suite.Must(t, unlockWriter(writer))
			expect.NothingLeft(t, nodes)
		}
	})
}
