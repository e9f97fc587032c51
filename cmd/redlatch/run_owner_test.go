//go:build unix

package main

import (
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/owner"
)

// The value of the lock contains the host, the process, and the time at which the process began to acquire the lock.
func TestValueContainsTime(t *testing.T) {
	cmd := exec.Command(os.Args[0], "run", "--redis", newServer(t).Addr(), "night", "printenv", "REDLATCH_VALUE")
	before := time.Now().Truncate(time.Second)
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	value := strings.TrimSpace(string(out))
	if got := owner.Time(value); got.Before(before) || got.After(time.Now()) {
		t.Errorf("%s: got the time %v, want a time from %v until now", value, got, before)
	}
	host, _, _ := strings.Cut(owner.Process(), "/")
	if want := host + "/" + strconv.Itoa(cmd.Process.Pid) + "/"; !strings.HasPrefix(value, want) {
		t.Errorf("got %s, want the prefix %s", value, want)
	}
}

// With --no-fence, the command must not take the token of an outer redlatch run for its own.
func TestNoFence(t *testing.T) {
	server := newServer(t)
	t.Setenv("REDLATCH_FENCE", "1")
	out, err := exec.Command(os.Args[0], "run", "--redis", server.Addr(), "--no-fence", "night", "-c", "echo ${REDLATCH_FENCE-unset}").Output()
	if err != nil || string(out) != "unset\n" || len(server.Keys()) > 0 {
		t.Errorf("got %q, %v and the keys %q, want no token and no counter", out, err, server.Keys())
	}
}
