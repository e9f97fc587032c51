package compat

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/gomodule/redigo/redis"
)

// In these tests, the commit of each format stores data, and today's code then acts on that data. The old processes
// need not understand what today's code stores.

// A stored lock excludes today's processes until it is broken.
func TestStoredLock(t *testing.T) {
	for _, lock := range []struct {
		name   string
		format int
		write  func(*site, version)
	}{
		{"command", firstFormat, held.before},
		{"library", firstFormat, (*site).holdInWorker},
		{"minimum hold", queueFormat, retained.before},
		{"readers", readersFormat, (*site).holdAsReaders},
	} {
		t.Run(lock.name, func(t *testing.T) {
			forEachFormat(t, lock.format, func(t *testing.T, writer version) {
				s := newSite(t, 1)
				lock.write(s, writer)
				s.wantTaken("run -n job true")
				s.redlatch(today, "break -y --now job").succeed()
				s.redlatch(today, "run job true").succeed()
			})
		})
	}
}

// A reader of today joins the stored readers, and its release leaves their lock in place.
func TestStoredReaders(t *testing.T) {
	forEachFormat(t, readersFormat, func(t *testing.T, writer version) {
		s := newSite(t, 1)
		s.holdAsReaders(writer)
		reader := s.reader()
		reader.receive()
		s.awaitReaders(3)
		s.endReader(reader, "released")
		s.awaitReaders(2)
		s.wantTaken("run -n job true")
	})
}

func TestStoredPermits(t *testing.T) {
	forEachFormat(t, permitsFormat, func(t *testing.T, writer version) {
		s := newSite(t, 1)
		s.holdPermits(writer)
		s.wantTaken("run -n --permits 2 job true")
		if got := s.redlatch(today, "run --permits 3 job -c echo $REDLATCH_PERMIT").succeed(); got != "2" {
			t.Errorf("got the permit %s, want 2", got)
		}
	})
}

// A stored entry keeps its place before a later client of today, and today's holder notifies its channel.
func TestStoredQueueEntry(t *testing.T) {
	for _, queue := range []struct {
		name    string
		format  int
		flags   string // of all clients
		holders int
		waiter  string // further flags of the client with the entry
	}{
		{"lock", queueFormat, "", 1, ""},
		{"reader", readersFormat, "", 1, "--shared"},
		{"permit", permitsFormat, "--permits 2", 2, ""},
	} {
		t.Run(queue.name, func(t *testing.T) {
			forEachFormat(t, queue.format, func(t *testing.T, writer version) {
				s := newSite(t, 1)
				run := "run --expiry 300 " + queue.flags
				var holder *process
				for range queue.holders {
					holder = s.redlatch(today, run+" job -c echo; cat")
					holder.receive()
				}
				s.redlatch(writer, run+" "+queue.waiter+" job cat")
				s.awaitListeners(1)
				entry := s.queue(s.nodes[0])[0]
				s.redlatch(today, run+" job cat")
				s.awaitListeners(2)
				if got := s.queue(s.nodes[0]); got[0] != entry {
					t.Fatalf("got the queue %q, want %q first", got, entry)
				}
				s.wantNotification(entry, holder)
			})
		})
	}
}

// wantNotification ends a holder, and waits for the message that names the client of a queue's entry.
func (s *site) wantNotification(entry string, holder *process) {
	parts := strings.Fields(entry)
	channel, value := parts[0], parts[len(parts)-1]
	inbox := s.dial()
	_, err := inbox.Do("SUBSCRIBE", channel)
	must(s.T, err)
	holder.succeed()
	for text := ""; !strings.HasSuffix(text, value); {
		message, err := redis.Strings(redis.ReceiveWithTimeout(inbox, patience))
		if err != nil {
			s.Fatalf("got %v, want a notification for %q", err, entry)
		}
		text = message[len(message)-1]
	}
}

// Tokens continue to rise from a stored counter that is ahead of the clock. A hash tag changes the key of the counter.
func TestStoredCounter(t *testing.T) {
	forEachFormat(t, firstFormat, func(t *testing.T, writer version) {
		s := newSite(t, 1)
		names := []string{"job", "{tagged}job"}
		for _, name := range names {
			s.redlatch(writer, "run "+name+" true").succeed()
		}
		stored := s.advanceCounters()
		for _, name := range names {
			last := stored
			for range 2 {
				last = s.wantAbove(s.redlatch(today, "run "+name+" -c echo $REDLATCH_FENCE").succeed(), last)
			}
		}
	})
}

// The waiting period in a stored record of the guard goes on, and does not begin again.
func TestStoredGuard(t *testing.T) {
	forEachFormat(t, firstFormat, func(t *testing.T, writer version) {
		onSites(t, func(s *site) {
			old := s.worker(writer, guarded)
			s.outlastGuard(old)
			last := s.issueHighToken(old)
			s.worker(today, "-guard=3h").expect("try", "refused")
			upgraded := s.worker(today, guarded)
			upgraded.send("lock")
			s.wantAbove(upgraded.receive(), last)
		})
	})
}

// Package fence rejects a token below the stored one, in Redis and in SQL.
func TestStoredFence(t *testing.T) {
	forEachFormat(t, firstFormat, func(t *testing.T, writer version) {
		s := newSite(t, 1)
		old, upgraded := s.worker(writer), s.worker(today)
		place := filepath.Join(t.TempDir(), "fences") // a file for SQLite, and a key for Redis
		for _, store := range []string{"redis", "sql"} {
			old.expect(store+" 9 "+place, "accepted")
			upgraded.expect(store+" 8 "+place, "stale 9")
			upgraded.expect(store+" 9 "+place, "accepted")
			upgraded.expect(store+" 10 "+place, "accepted")
			upgraded.expect(store+" 9 "+place, "stale 10")
		}
	})
}

// wantTaken checks that a call of today's command finds the lock taken.
func (s *site) wantTaken(line string) {
	const unavailable = 69 // on a busy machine, the server can answer too late
	var status int
	s.until("an answer of the server", func() bool {
		_, status = s.redlatch(today, line).finish()
		return status != unavailable
	})
	if status != 1 {
		s.Fatalf("%s: got the exit status %d, want 1", line, status)
	}
}
