package compat

import (
	"fmt"
	"strings"
	"testing"
)

// The value of today's redlatch run contains a time. The command of the release names the holder of such a lock, waits
// for the lock, and breaks it.
func TestReleaseUnderstandsOwnerWithTime(t *testing.T) {
	s := newSite(t, 1)
	holder := s.hold(today)
	if value := s.text(s.nodes[0], "GET", "job"); !strings.Contains(value, "/since=") {
		t.Fatalf("got the value %q, want one with a time", value)
	}
	waiter := s.redlatch(release, "run job true")
	s.until("a waiting client", func() bool { return len(s.queue(s.nodes[0])) > 0 })
	got := s.redlatch(release, "status job").succeed()
	want := fmt.Sprint("process ", holder.cmd.Process.Pid)
	if !strings.HasPrefix(got, "job: held by ") || !strings.Contains(got, want) {
		t.Errorf("got %q, want a holder with %s", got, want)
	}
	s.redlatch(release, "break -y --now job").succeed()
	waiter.succeed()
}
