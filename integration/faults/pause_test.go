package faults

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/goredis"
	dropin "github.com/redlatch/redlatch/redsync"
)

// These hash tags select a master of a Redis Cluster. Other servers need none.
const (
	noTag     = ""
	firstTag  = "{06S}"      // the first master
	middleTag = "{redlatch}" // the second one of two or three masters
)

func TestPauseAfterARestartWithoutData(t *testing.T) {
	suite.OnEachImage(t, func(t *testing.T, g *servers.Group) {
		s := g.Spare(t, 1)[0]
		wantPauseAfter(t, noTag, func() time.Time { return restart(t, s) }, endpointOf(s))
	})
}

// The server is not empty after its restart, but lacks the latest locks.
func TestPauseAfterARestartFromASnapshot(t *testing.T) {
	suite.SkipIfShort(t)
	suite.OnEachImage(t, func(t *testing.T, g *servers.Group) {
		s := g.Spare(t, 1)[0]
		admin.Do(t, s, "SET", "saved", "data")
		admin.Do(t, s, "SAVE")
		wantPauseAfter(t, noTag, func() time.Time { return restart(t, s) }, endpointOf(s))
		if admin.Do(t, s, "EXISTS", "saved") != int64(1) {
			t.Error("the server has not loaded its snapshot")
		}
	})
}

// A server that has loaded its append-only file has only the pause of a new master. A server that has lost the file pauses all
// calls, although it has written a new file before the clients return.
func TestPauseOfAServerWithAnAppendOnlyFile(t *testing.T) {
	suite.SkipIfShort(t)
	suite.OnEachImage(t, func(t *testing.T, g *servers.Group) {
		s := g.NodesAndDurable(t, 1)[0]
		t.Run("loaded", func(t *testing.T) {
			f := newFleet(t, endpointOf(s))
			f.wantNoPause(t, noTag)
			app.Lock(t, app.Locker(t, []*servers.Server{s}).NewMutex("kept", redlatch.WithExpiry(time.Hour)))
			restart(t, s)
			f.each(t, func(m *member) error { return m.reach(noTag) })
			time.Sleep(newMasterPause) // counts from each client's first answer
			f.wantNoPause(t, noTag)
			f.each(t, func(m *member) error {
				err := m.mutex("kept", app.LongTimeout).tryLock(suite.Context(t))
				if !errors.Is(err, redlatch.ErrTaken) && !errors.As(err, new(*dropin.ErrTaken)) {
					return fmt.Errorf("got %v, want ErrTaken", err)
				}
				return nil
			})
		})
		t.Run("lost", func(t *testing.T) {
			wantPauseAfter(t, noTag, func() time.Time {
				removeAppendOnlyFile(t, s)
				lost := restart(t, s)
				admin.Do(t, s, "SET", "data", strings.Repeat("of another program", 100))
				return lost
			}, endpointOf(s))
		})
	})
}

// removeAppendOnlyFile deletes the file, which is a folder since Redis 7.
func removeAppendOnlyFile(t *testing.T, s *servers.Server) {
	settings, err := redis.StringMap(s.Do("CONFIG", "GET", "dir"))
	suite.Must(t, err)
	if output, status, err := s.Run("rm -r '" + settings["dir"] + "'/appendonly*"); err != nil || status != 0 {
		t.Fatalf("removing the append-only file: exit status %d, %s, %v", status, output, err)
	}
}

// Two servers that have restarted are a quorum, which lacks the lock of the third one.
func TestPauseAfterARestartOfTwoServersOfThree(t *testing.T) {
	suite.SkipIfShort(t)
	suite.OnImages(t, suite.OldestAndNewest, func(t *testing.T, g *servers.Group) {
		s := g.Spare(t, 3)
		wantPauseAfter(t, noTag, func() time.Time { return restart(t, s[:2]...) }, endpointOf(s[0]), endpointOf(s[1]), endpointOf(s[2]))
	})
}

// A master of a Redis Cluster that has restarted pauses only its own names.
func TestPauseAfterARestartInACluster(t *testing.T) {
	suite.SkipIfShort(t)
	suite.OnImages(t, suite.OldestAndNewest, func(t *testing.T, g *servers.Group) {
		// On the host network, a server keeps its address.
		masters := []*servers.Server{g.Local(t, servers.Local{Cluster: true}), g.Local(t, servers.Local{Cluster: true})}
		suite.Must(t, servers.FormCluster(masters))
		f := wantPauseAfter(t, middleTag, func() time.Time { return restart(t, masters[1]) }, endpointOf(masters...))
		f.wantNoPause(t, firstTag)
	})
}

// restart restarts the servers, and returns a time before their start.
func restart(t *testing.T, nodes ...*servers.Server) time.Time {
	admin.All(t, nodes, admin.Killed.Begin)
	down := time.Now()
	admin.All(t, nodes, admin.Killed.End)
	return down
}

// wantPauseAfter checks that no running client acquires a lock for one expiry after the time that fault returns, and that all do so
// afterwards. The fault must lose the locks with the given hash tag. wantPauseAfter returns clients that have seen the fault.
func wantPauseAfter(t *testing.T, tag string, fault func() time.Time, nodes ...endpoint) fleet {
	t.Helper()
	idle, waiting := newFleet(t, nodes...), newFleet(t, nodes...)
	idle.wantNoPause(t, tag)
	holder := unguardedLocker(t, nodes...)
	app.Lock(t, holder.NewMutex(tag+"held"))
	grants := make(map[*member]func() (time.Time, error))
	for _, m := range waiting {
		name := freshName(tag)
		app.Lock(t, holder.NewMutex(name))
		grants[m] = m.await(t, name)
	}

	lost := fault()
	idle.each(t, func(m *member) error {
		if err := wantPause(m.reach(tag), "the server has restarted"); err != nil {
			return fmt.Errorf("a free lock: %w", err)
		}
		if err := m.mutex(tag+"held", app.LongTimeout).tryLock(suite.Context(t)); err == nil {
			return errors.New("got a lock that another client holds")
		}
		return callAll(t, m.calls(shortPause, fewTries), tag, lost.Add(shortPause))
	})
	waiting.each(t, func(m *member) error {
		acquired, err := grants[m]()
		if err != nil {
			return fmt.Errorf("a call that has waited since before the fault: %w", err)
		}
		return wantNotBefore(acquired, lost.Add(shortPause))
	})
	app.Lock(t, holder.NewMutex(tag+"held")) // proves that the fault has lost the lock
	return idle
}

// unguardedLocker returns a Locker without any pause, whose locks outlast the test.
func unguardedLocker(t *testing.T, nodes ...endpoint) *redlatch.Locker {
	var pools []pool.Pool
	for _, e := range nodes {
		pools = append(pools, goredis.NewPool(openGoredis9(t, e)))
	}
	return abandoningLocker(t, redlatch.New(pools...)).With(redlatch.WithExpiry(time.Hour), redlatch.WithRestartGuard(0))
}

// await returns when the member has seen all its servers, and waits for the named lock. The function grant waits until the call
// has ended, and returns that time.
func (m *member) await(t *testing.T, name string) (grant func() (time.Time, error)) {
	hook, waits := app.WaitingHook()
	lock := m.patientLock(name, withPause(shortPause), hook)
	var ended time.Time
	result := inBackground(t, func(ctx context.Context) error {
		err := lock(ctx)
		ended = time.Now()
		return err
	})
	select {
	case <-waits:
	case err := <-result:
		t.Fatalf("%s: got %v, want a call that waits", m.name, err)
	}
	return func() (time.Time, error) {
		err := <-result
		return ended, err
	}
}

// wantPause returns an error unless err tells the reason of a pause, and how long the pause lasts.
func wantPause(err error, reason string) error {
	left := protocol.QuarantineLeft(err)
	if !errors.Is(err, pool.ErrQuarantined) || left <= 0 || left > longPause+time.Second {
		return fmt.Errorf("got %v with %v left, want ErrQuarantined and at most %v", err, left, longPause+time.Second)
	}
	if text := err.Error(); !strings.Contains(text, reason) || !strings.Contains(text, "pause for another ") {
		return fmt.Errorf("got %q, want %q and the rest of the pause", text, reason)
	}
	return nil
}
