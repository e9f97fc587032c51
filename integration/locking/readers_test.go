package integration

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/pool"
	dropin "github.com/redlatch/redlatch/redsync"
)

// readersOn returns a Locker whose calls are readers.
func readersOn(t *testing.T, nodes []*servers.Server) *redlatch.Locker {
	return closingLocker(t, locker(t, nodes)).With(longTimeout, redlatch.WithShared())
}

// holdLock acquires the lock "lock". The lock is released when the test ends, at the latest.
func holdLock(t *testing.T, l *redlatch.Locker) *redlatch.Held {
	t.Helper()
	h, err := l.Hold(t.Context(), "lock", redlatch.WithMaxWait(testTimeout))
	must(t, err)
	t.Cleanup(func() { h.Release() })
	return h
}

// patientDropin returns a mutex of the drop-in that does not run out of tries.
func patientDropin(t *testing.T, nodes []*servers.Server, replacement string) *dropin.Mutex {
	rs, _ := dropinOn(t, nodes, replacement)
	closingLocker(t, rs.Redlatch())
	return rs.NewMutex("lock", longTimeoutDropin, dropin.WithTries(1000))
}

func TestReadersExcludeRedsyncAndDropin(t *testing.T) {
	onNodes(t, oneAndThree, func(t *testing.T, nodes []*servers.Server) {
		readers := readersOn(t, nodes)
		writers := []mutex{newMutexFuncs(t, nodes)["redsync"]("lock", ""), patientDropin(t, nodes, allReplaced)}
		for i, writer := range writers {
			reader := holdLock(t, readers)
			if writer.TryLock() == nil {
				t.Fatalf("writer %d holds the lock beside a reader", i)
			}
			must(t, reader.Release())
			eventually(t, "the writer holds the lock", func() bool { return writer.Lock() == nil })
			wantErrorIs(t, "a reader", readers.Do(t.Context(), "lock", noWork, redlatch.WithNoWait()), redlatch.ErrTaken)
			must(t, unlockWriter(writer))
		}
		var data catalog
		ctx := testContext(t)
		must(t, concurrently(len(writers)+3, func(i int) (err error) {
			for n := 0; n < 5 && err == nil; n++ {
				if i < len(writers) {
					err = writeOnce(ctx, writers[i], &data)
				} else {
					err = readers.Do(ctx, "lock", data.read)
				}
			}
			return err
		}))
		nothingLeft(t, nodes)
	})
}

// writeOnce tries to acquire the lock until ctx ends, and writes while it holds the lock.
func writeOnce(ctx context.Context, m mutex, data *catalog) error {
	for err := m.Lock(); err != nil; err = m.Lock() {
		if ctx.Err() != nil {
			return err
		}
		time.Sleep(time.Millisecond) // redsync can only poll
	}
	return errors.Join(data.write(ctx), unlockWriter(m))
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
	onNodes(t, oneAndThree, func(t *testing.T, nodes []*servers.Server) {
		readers := readersOn(t, nodes)
		for _, replacement := range replacements {
			reader, writer := holdLock(t, readers), patientDropin(t, nodes, replacement)
			done := make(chan error, 1)
			go func() { done <- writer.LockContext(t.Context()) }()
			eventually(t, replacement+": the drop-in holds the lock", func() bool {
				next, err := readers.Hold(t.Context(), "lock", redlatch.WithNoWait())
				if err != nil {
					wantErrorIs(t, "a reader", err, redlatch.ErrTaken)
				}
				acquired := len(done) > 0
				if acquired && (reader != nil || next != nil) {
					t.Fatalf("%s: got %v beside a reader, want the drop-in to wait", replacement, <-done)
				}
				if reader != nil {
					must(t, reader.Release())
				}
				reader = next
				return acquired
			})
			must(t, <-done)
			must(t, unlockWriter(writer))
			nothingLeft(t, nodes)
		}
	})
}

func TestFreeReadIsTwoCommands(t *testing.T) {
	onNodes(t, []int{1}, func(t *testing.T, nodes []*servers.Server) {
		readers := readersOn(t, nodes)
		must(t, readers.Do(t.Context(), "lock", noWork)) // opens a connection, and loads the scripts
		monitor := redigoPool(t, nodes[0]).Get()
		_, err := monitor.Do("MONITOR")
		must(t, err)
		must(t, readers.Do(t.Context(), "lock", noWork))
		do(t, nodes[0], "ECHO", "over")
		var sent []string
		for {
			reply, err := monitor.Receive()
			must(t, err)
			line := fmt.Sprint(reply)
			if strings.Contains(line, `"over"`) {
				break
			}
			if !strings.Contains(line, " lua] ") {
				sent = append(sent, line)
			}
		}
		if len(sent) != 2 {
			t.Errorf("got the commands %q, want two", sent)
		}
		nothingLeft(t, nodes)
	})
}

// The replica misses that the reader has released the lock, and that a writer has acquired it.
func TestRestartGuardRefusesReaderOfStaleMarker(t *testing.T) {
	onEachImage(t, func(t *testing.T, g *servers.Group) {
		p := &pair{group: g, primary: g.Spare(t, 1)[0]}
		old := []*servers.Server{p.primary}
		guard := redlatch.WithRestartGuard(time.Hour)
		wantErrorIs(t, "a new server", vote(t, p.primary, "lock", time.Hour), pool.ErrQuarantined)
		record := strings.Fields(fmt.Sprintf("%s", do(t, p.primary, "GET", guardKey)))
		record[len(record)-1] = "1" // the server has kept its data since 1970
		do(t, p.primary, "SET", guardKey, strings.Join(record, " "))

		reader := holdLock(t, readersOn(t, old).With(guard, redlatch.WithExpiry(10*time.Minute)))
		replicateAndDisconnect(t, p)
		must(t, reader.Release())
		holdLock(t, closingLocker(t, locker(t, old)).With(longTimeout, guard))
		must(t, p.replica.Promote())
		promoted := []*servers.Server{p.replica}
		held(t, promoted, "lock", pool.ReadersMarker)

		late := readersOn(t, promoted).With(redlatch.WithNoWait())
		wantErrorIs(t, "with the guard", late.Do(t.Context(), "lock", noWork, guard), pool.ErrQuarantined)
		must(t, late.Do(t.Context(), "lock", noWork)) // only the guard has refused the reader
	})
}

// The demoted server lacks the lock's key. When the key and the master are back, the reader still holds the lock.
func TestReplicaDoesNotEndReader(t *testing.T) {
	onNodes(t, []int{1}, func(t *testing.T, nodes []*servers.Server) {
		s, reader := nodes[0], holdLock(t, readersOn(t, nodes))
		m := redlatch.FromContext(reader.Context())
		do(t, s, "RENAME", "lock", "hidden")
		do(t, s, "REPLICAOF", "127.0.0.1", "1") // no server listens there, in the container
		defer s.Promote()
		for call, err := range map[string]error{"Extend": m.Extend(t.Context()), "Valid": locktest.Valid(m)} {
			if errors.Is(err, redlatch.ErrLost) || !strings.Contains(fmt.Sprint(err), "READONLY") {
				t.Errorf("%s: got %v, want READONLY without ErrLost", call, err)
			}
		}
		must(t, s.Promote())
		do(t, s, "RENAME", "hidden", "lock")
		extend(t, m)
		must(t, context.Cause(reader.Context()))
		must(t, reader.Release())
		nothingLeft(t, nodes)
	})
}

func TestReadersWithFullMemory(t *testing.T) {
	onNodes(t, []int{1}, func(t *testing.T, nodes []*servers.Server) {
		l := readersOn(t, nodes)
		readers := []*redlatch.Held{holdLock(t, l), holdLock(t, l)}
		do(t, nodes[0], "CONFIG", "SET", "maxmemory", "1")
		for _, reader := range readers {
			shortenOnAll(t, nodes, "lock")
			extend(t, redlatch.FromContext(reader.Context()))
			extendedOnAll(t, nodes, "lock")
			must(t, reader.Release())
		}
		nothingLeft(t, nodes)
	})
}

// The call fails without waiting, even if a writer holds the lock, and even if the server has granted plain locks.
func TestReaderWithoutPermission(t *testing.T) {
	onEachImage(t, func(t *testing.T, g *servers.Group) {
		for name, rules := range map[string][]any{
			"TIME":        {"+@all", "-time"},
			"helper keys": {"+@all", "resetkeys", "~lock"},
			"readers key": {"+@all", "resetkeys", "~lock", "~*:queue"},
		} {
			t.Run(name, func(t *testing.T) {
				nodes := g.Nodes(t, 1)
				l := closingLocker(t, redlatch.New(userPool(t, nodes[0], "app", rules...))).With(longTimeout)
				wantRefusal := func(call string, wantKeys int) {
					hook, waits := waitingHook()
					err := l.Do(testContext(t), "lock", noWork, redlatch.WithShared(), hook)
					wantErrorIs(t, call, err, redlatch.ErrConfig)
					if got := keys(nodes...); got != wantKeys || len(waits) > 0 {
						t.Errorf("%s: got %d keys and %d waits, want %d and 0", call, got, len(waits), wantKeys)
					}
				}
				wantRefusal("a free lock", 0)
				holdLock(t, l)
				wantRefusal("a taken lock", 1)
			})
		}
	})
}

// Readers of neighbouring steps of an upgrade hold the lock together, and exclude the writers of the other step.
func TestJointReaders(t *testing.T) {
	onEachImage(t, func(t *testing.T, g *servers.Group) {
		for _, steps := range [][2]int{{0, 1}, {1, 0}, {1, 2}, {2, 1}} {
			first, second := configurations[steps[0]], configurations[steps[1]]
			t.Run(first.name+" then "+second.name, func(t *testing.T) {
				nodes := g.Nodes(t, 3)
				readers := closingLocker(t, first.new(pools(t, nodes))).With(longTimeout, redlatch.WithShared())
				other := closingLocker(t, second.new(pools(t, nodes))).With(longTimeout)
				reader := holdLock(t, readers)
				must(t, other.Do(t.Context(), "lock", noWork, redlatch.WithShared(), redlatch.WithNoWait()))
				wantErrorIs(t, "a writer", other.Do(t.Context(), "lock", noWork, redlatch.WithNoWait()), redlatch.ErrTaken)
				extend(t, redlatch.FromContext(reader.Context()))
				must(t, reader.Release())
				writer := holdLock(t, other)
				wantErrorIs(t, "a reader", readers.Do(t.Context(), "lock", noWork, redlatch.WithNoWait()), redlatch.ErrTaken)
				must(t, writer.Release())
				nothingLeft(t, nodes)
			})
		}
	})
}
