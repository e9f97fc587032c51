package locking

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/proof/locktest"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

func TestFreeReadIsTwoCommands(t *testing.T) {
	suite.OnNodes(t, []int{1}, func(t *testing.T, nodes []*servers.Server) {
		readers := app.ReadersOn(t, nodes)
		suite.Must(t, readers.Do(t.Context(), "lock", app.NoWork)) // opens a connection, and loads the scripts
		monitor := app.RedigoPool(t, nodes[0]).Get()
		_, err := monitor.Do("MONITOR")
		suite.Must(t, err)
		suite.Must(t, readers.Do(t.Context(), "lock", app.NoWork))
		admin.Do(t, nodes[0], "ECHO", "over")
		var sent []string
		for {
			reply, err := monitor.Receive()
			suite.Must(t, err)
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
		expect.NothingLeft(t, nodes)
	})
}

// The replica misses that the reader has released the lock, and that a writer has acquired it.
func TestRestartGuardRefusesReaderOfStaleMarker(t *testing.T) {
	suite.OnEachImage(t, func(t *testing.T, g *servers.Group) {
		p := &admin.Pair{Group: g, Primary: g.Spare(t, 1)[0]}
		old := []*servers.Server{p.Primary}
		guard := redlatch.WithRestartGuard(time.Hour)
		expect.ErrorIs(t, "a new server", app.Vote(t, p.Primary, "lock", time.Hour), pool.ErrQuarantined)
		record := strings.Fields(fmt.Sprintf("%s", admin.Do(t, p.Primary, "GET", admin.GuardKey)))
		record[len(record)-1] = "1" // the server has kept its data since 1970
		admin.Do(t, p.Primary, "SET", admin.GuardKey, strings.Join(record, " "))

		reader := app.HoldLock(t, app.ReadersOn(t, old).With(guard, redlatch.WithExpiry(10*time.Minute)))
		admin.ReplicateAndDisconnect(t, p)
		suite.Must(t, reader.Release())
		app.HoldLock(t, app.ClosingLocker(t, app.Locker(t, old)).With(app.LongTimeout, guard))
		suite.Must(t, p.Replica.Promote())
		promoted := []*servers.Server{p.Replica}
		expect.Held(t, promoted, "lock", protocol.ReadersMarker)

		late := app.ReadersOn(t, promoted).With(redlatch.WithNoWait())
		expect.ErrorIs(t, "with the guard", late.Do(t.Context(), "lock", app.NoWork, guard), pool.ErrQuarantined)
		suite.Must(t, late.Do(t.Context(), "lock", app.NoWork)) // only the guard has refused the reader
	})
}

// The demoted server lacks the lock's key. When the key and the master are back, the reader still holds the lock.
func TestReplicaDoesNotEndReader(t *testing.T) {
	suite.OnNodes(t, []int{1}, func(t *testing.T, nodes []*servers.Server) {
		s, reader := nodes[0], app.HoldLock(t, app.ReadersOn(t, nodes))
		m := redlatch.FromContext(reader.Context())
		// The heartbeat must not find a master without the key. No server listens on that port, in the container.
		admin.Together(t, s, "RENAME lock hidden", "REPLICAOF 127.0.0.1 1")
		defer s.Promote()
		for call, err := range map[string]error{"Extend": m.Extend(t.Context()), "Valid": locktest.Valid(m)} {
			if errors.Is(err, redlatch.ErrLost) || !strings.Contains(fmt.Sprint(err), "READONLY") {
				t.Errorf("%s: got %v, want READONLY without ErrLost", call, err)
			}
		}
		admin.Together(t, s, "REPLICAOF NO ONE", "RENAME hidden lock")
		app.Extend(t, m)
		suite.Must(t, context.Cause(reader.Context()))
		suite.Must(t, reader.Release())
		expect.NothingLeft(t, nodes)
	})
}

func TestReadersWithFullMemory(t *testing.T) {
	suite.OnNodes(t, []int{1}, func(t *testing.T, nodes []*servers.Server) {
		l := app.ReadersOn(t, nodes)
		readers := []*redlatch.Held{app.HoldLock(t, l), app.HoldLock(t, l)}
		admin.Do(t, nodes[0], "CONFIG", "SET", "maxmemory", "1")
		for _, reader := range readers {
			admin.ShortenOnAll(t, nodes, "lock")
			app.Extend(t, redlatch.FromContext(reader.Context()))
			expect.ExtendedOnAll(t, nodes, "lock")
			suite.Must(t, reader.Release())
		}
		expect.NothingLeft(t, nodes)
	})
}

// The call fails without waiting, even if a writer holds the lock, and even if the server has granted plain locks.
func TestReaderWithoutPermission(t *testing.T) {
	suite.OnEachImage(t, func(t *testing.T, g *servers.Group) {
		for name, rules := range map[string][]any{
			"TIME":        {"+@all", "-time"},
			"helper keys": {"+@all", "resetkeys", "~lock"},
			"readers key": {"+@all", "resetkeys", "~lock", "~*:queue"},
		} {
			t.Run(name, func(t *testing.T) {
				nodes := g.Nodes(t, 1)
				l := app.ClosingLocker(t, redlatch.New(userPool(t, nodes[0], "app", rules...))).With(app.LongTimeout)
				wantRefusal := func(call string, wantKeys int) {
					hook, waits := app.WaitingHook()
					err := l.Do(suite.Context(t), "lock", app.NoWork, redlatch.WithShared(), hook)
					expect.ErrorIs(t, call, err, redlatch.ErrConfig)
					if got := admin.KeyCount(nodes...); got != wantKeys || len(waits) > 0 {
						t.Errorf("%s: got %d keys and %d waits, want %d and 0", call, got, len(waits), wantKeys)
					}
				}
				wantRefusal("a free lock", 0)
				app.HoldLock(t, l)
				wantRefusal("a taken lock", 1)
			})
		}
	})
}

// Readers of neighbouring steps of an upgrade hold the lock together, and exclude the writers of the other step.
func TestJointReaders(t *testing.T) {
	suite.OnEachImage(t, func(t *testing.T, g *servers.Group) {
		for _, steps := range [][2]int{{0, 1}, {1, 0}, {1, 2}, {2, 1}} {
			first, second := configurations[steps[0]], configurations[steps[1]]
			t.Run(first.name+" then "+second.name, func(t *testing.T) {
				nodes := g.Nodes(t, 3)
				readers := app.ClosingLocker(t, first.new(app.Pools(t, nodes))).With(app.LongTimeout, redlatch.WithShared())
				other := app.ClosingLocker(t, second.new(app.Pools(t, nodes))).With(app.LongTimeout)
				reader := app.HoldLock(t, readers)
				suite.Must(t, other.Do(t.Context(), "lock", app.NoWork, redlatch.WithShared(), redlatch.WithNoWait()))
				expect.ErrorIs(t, "a writer", other.Do(t.Context(), "lock", app.NoWork, redlatch.WithNoWait()), redlatch.ErrTaken)
				app.Extend(t, redlatch.FromContext(reader.Context()))
				suite.Must(t, reader.Release())
				writer := app.HoldLock(t, other)
				expect.ErrorIs(t, "a reader", readers.Do(t.Context(), "lock", app.NoWork, redlatch.WithNoWait()), redlatch.ErrTaken)
				suite.Must(t, writer.Release())
				expect.NothingLeft(t, nodes)
			})
		}
	})
}
