package locking

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
)

// useReaders checks that readers hold a lock together, and never beside a writer.
func (u setupUser) useReaders() {
	if !u.hasHelperKeys() {
		expect.ErrorIs(u.T, "a reader without helper keys", u.readers[0].Do(u.ctx, "catalog", app.NoWork), redlatch.ErrConfig)
		return
	}
	u.readBeforeWriter()
	u.wantKeys()
	if u.tenants != nil { // takes seconds, and differs from Extend only in the source of the context
		u.awaitReaderRenewal()
	}
	var data app.Catalog
	u.crowd(6, func(i int, writer *redlatch.Locker) error {
		switch i / 2 {
		case 0:
			return writer.Do(u.ctx, "catalog", data.Write)
		case 1:
			return u.readers[i%2].Do(u.ctx, "catalog", data.Read)
		}
		return u.readers[i%2].DoAll(u.ctx, []string{"prices", "catalog"}, data.Read)
	})
}

// readBeforeWriter checks that a writer waits for the last reader, and that no new reader overtakes the writer.
func (u setupUser) readBeforeWriter() {
	first, second := u.read(0), u.read(1)
	defer first.Release()
	defer second.Release()
	suite.Must(u.T, u.readers[0].DoAll(u.ctx, []string{"prices", "catalog"}, app.NoWork, redlatch.WithNoWait()))
	u.wantReaders(2)
	u.wantTaken("a writer", u.b.Do(u.ctx, "catalog", app.NoWork, redlatch.WithNoWait()))

	done := make(chan error, 1)
	go func() { done <- u.b.Do(u.ctx, "catalog", app.NoWork) }()
	expect.Eventually(u, "a new reader is refused", func() bool {
		err := u.readers[0].Do(u.ctx, "catalog", app.NoWork, redlatch.WithNoWait())
		if err != nil {
			u.wantTaken("a reader behind a writer", err)
		}
		return err != nil
	})
	suite.Must(u.T, first.Release())
	u.extendReader(second)
	u.wantReaders(1)
	if len(done) > 0 {
		u.Fatalf("a writer: got %v, want the call to wait", <-done)
	}
	suite.Must(u.T, second.Release())
	suite.Must(u.T, <-done)
}

// read makes one of the two processes a reader of the lock "catalog".
func (u setupUser) read(process int, options ...redlatch.Option) *redlatch.Held {
	u.Helper()
	reader, err := u.readers[process].Hold(u.ctx, "catalog", options...)
	suite.Must(u.T, err)
	return reader
}

func (u setupUser) extendReader(reader *redlatch.Held) {
	u.Helper()
	suite.Must(u.T, redlatch.FromContext(reader.Context()).Extend(u.ctx))
}

func (u setupUser) awaitReaderRenewal() {
	reader := u.read(0, app.WithTimeouts(15*time.Second, 5*time.Second))
	defer reader.Release()
	until := reader.Until()
	expect.Eventually(u, "a renewal", func() bool { return reader.Until().After(until) || reader.Context().Err() != nil })
	suite.Must(u.T, reader.Release())
}

// wantReaders waits until each server of the lock "catalog" has n readers, and then checks the lock's status.
func (u setupUser) wantReaders(n int) {
	u.Helper()
	want := slices.Repeat([]int{n}, len(u.nodes))
	if u.cluster {
		want = want[:1]
	}
	expect.Eventually(u, fmt.Sprint(n, " readers on each server"), func() bool { return slices.Equal(u.readerCounts(), want) })
	if got, err := u.b.Status(u.ctx, "catalog"); err != nil || !isReadBy(got, n) {
		u.Errorf("Status: got %+v, %v, want %d readers", got, err, n)
	}
}

// readerCounts returns the number of readers of the lock "catalog" on each server that has any.
func (u setupUser) readerCounts() (counts []int) {
	for i, keys := range u.keys() {
		for _, key := range keys {
			if strings.HasPrefix(key, "catalog:") && strings.HasSuffix(key, ":readers") {
				n, err := redis.Int(u.nodes[i].Do("ZCARD", u.prefix+key))
				suite.Must(u.T, err)
				counts = append(counts, n)
			}
		}
	}
	return counts
}

func isReadBy(s redlatch.Status, readers int) bool {
	return s.Name == "catalog" && s.State == redlatch.StateHeld && s.Owner == "" && s.TTL > 0 && s.Readers == readers
}

// listReaders checks that List counts readers and leaves out their helper key. Only this check has the permission +scan.
func (s *setup) listReaders(t *testing.T, a, b map[string]*redlatch.Locker) {
	if !s.hasHelperKeys() {
		return
	}
	admin.All(t, s.nodes, admin.Command("ACL", "SETUSER", "locks", "+scan"))
	defer admin.All(t, s.nodes, admin.Command("ACL", "SETUSER", "locks", "-scan"))
	s.each(t, a, b, func(u setupUser) {
		first, second := u.read(0), u.read(0)
		defer first.Release()
		defer second.Release()
		u.wantReaders(2)
		var got []redlatch.Status
		for status, err := range u.b.List(u.ctx, "") {
			suite.Must(u.T, err)
			got = append(got, status)
		}
		if len(got) != 1 || !isReadBy(got[0], 2) {
			u.Errorf("List: got %+v, want one lock with 2 readers", got)
		}
		suite.Must(u.T, errors.Join(first.Release(), second.Release()))
		u.wantKeys()
	})
}
