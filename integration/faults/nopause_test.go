package faults

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
)

// wantNoPause checks that each member acquires free locks with the given hash tag, both with a single try and with a call that
// could outwait a pause.
func (f fleet) wantNoPause(t *testing.T, tag string) {
	t.Helper()
	f.each(t, func(m *member) error {
		if err := m.reach(tag); err != nil {
			return fmt.Errorf("TryLock: %w", err)
		}
		if err := m.lockPatiently(t, freshName(tag)); err != nil {
			return fmt.Errorf("Lock: %w", err)
		}
		return nil
	})
}

// A server that has been running for a few seconds has no pause, even if it was flushed or has its first replica.
func TestNoPauseOfAServerThatKeepsRunning(t *testing.T) {
	suite.SkipIfShort(t)
	suite.OnEachImage(t, func(t *testing.T, g *servers.Group) {
		s := g.Spare(t, 2)
		f := newFleet(t, endpointOf(s[0]))
		f.wantNoPause(t, noTag)

		admin.Do(t, s[0], "FLUSHALL")
		admin.Do(t, s[0], "SCRIPT", "FLUSH")
		f.wantNoPause(t, noTag)

		before := admin.Info(t, s[0], "replication")["master_replid"]
		suite.Must(t, s[1].Follow(s[0]))
		if admin.Info(t, s[0], "replication")["master_replid"] == before {
			t.Error("the first replica has not changed the replication id")
		}
		f.wantNoPause(t, noTag)
	})
}

// A client of a Redis Cluster meets a second master, either with another name, or because the slot of its lock has moved.
func TestNoPauseOfAnotherShard(t *testing.T) {
	suite.SkipIfShort(t)
	suite.OnImages(t, suite.OldestAndNewest, func(t *testing.T, g *servers.Group) {
		masters := g.Cluster(t, 2)
		roaming, moved := newFleet(t, endpointOf(masters...)), newFleet(t, endpointOf(masters...))
		roaming.wantNoPause(t, firstTag)
		roaming.wantNoPause(t, middleTag)

		moved.each(t, func(m *member) error {
			own := m.mutex(firstTag+m.name, app.LongTimeout)
			if err := own.lock(suite.Context(t)); err != nil {
				return err
			}
			return own.unlock(suite.Context(t))
		})
		suite.Must(t, masters[0].MoveSlot(0, masters[1], 100, func() {}))
		moved.each(t, func(m *member) error { return m.lockPatiently(t, firstTag+m.name) })
		roaming.wantNoPause(t, firstTag)
	})
}

// A user who may not run INFO acquires with plain SET NX after the first call. Since Redis 7, no call raises an alarm.
func TestNoPauseForAUserWithoutInfo(t *testing.T) {
	suite.OnEachImage(t, func(t *testing.T, g *servers.Group) {
		s := g.Nodes(t, 1)[0]
		admin.SetUser(t, s, "locks", "on", ">password", "~*", "&*", "+@all", "-info")
		f := newFleet(t, endpoint{addrs: []string{s.Addr()}, user: "locks", password: "password"})
		f.wantNoPause(t, noTag)

		commands := monitor(t, s)
		f.each(t, func(m *member) error { return m.mutex("of "+m.name, app.LongTimeout).lock(suite.Context(t)) })
		sent := commands()
		f.each(t, func(m *member) error {
			for line := range strings.Lines(sent) {
				if !strings.Contains(line, `"of `+m.name+`"`) {
					continue
				}
				if !strings.Contains(strings.ToUpper(line), `] "SET" `) { // the line of a script precedes those of its commands
					return fmt.Errorf("got %s, want SET", line)
				}
				return nil
			}
			return fmt.Errorf("got the commands %s, want a SET", sent)
		})

		f.each(t, func(m *member) error { return callAll(t, m.calls(longPause, fewTries), noTag, time.Time{}) })
		if log := admin.Do(t, s, "ACL", "LOG").([]any); len(log) != 0 && !s.Redis60() { // there, a script cannot ask for its rights
			t.Errorf("got the ACL log %s, want none", log)
		}
	})
}

// monitor returns a function that lists the commands that s has run since, one a line.
func monitor(t *testing.T, s *servers.Server) (commands func() string) {
	conn, err := redis.Dial("tcp", s.Addr(), redis.DialReadTimeout(suite.Timeout))
	suite.Must(t, err)
	app.CloseAfter(t, conn)
	_, err = conn.Do("MONITOR")
	suite.Must(t, err)
	return func() string {
		const end = "the end of the list"
		admin.Do(t, s, "ECHO", end)
		var lines strings.Builder
		for {
			line, err := redis.String(conn.Receive())
			suite.Must(t, err)
			if strings.Contains(line, end) {
				return lines.String()
			}
			lines.WriteString(line + "\n")
		}
	}
}
