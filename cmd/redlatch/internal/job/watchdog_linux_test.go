package job

import (
	"fmt"
	"os/exec"
	"strings"
	"syscall"
	"testing"
)

// The watchdog kills the groups that it knows without a search, which would not find these processes. It spares a group
// whose ID the system has reused in another session.
func TestWatchdogKillsKnownGroups(t *testing.T) {
	sleeper := func(attributes syscall.SysProcAttr) *exec.Cmd {
		cmd := exec.CommandContext(t.Context(), "sleep", "600")
		cmd.SysProcAttr = &attributes
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		return cmd
	}
	known, reused := sleeper(syscall.SysProcAttr{Setpgid: true}), sleeper(syscall.SysProcAttr{Setsid: true})
	const noGroup, noDeadline, noMark = 0, 0, 0
	Watch(strings.NewReader(fmt.Sprintln(noGroup, noDeadline, ownSession(), ownGroup(), noMark, reused.Process.Pid, known.Process.Pid)))
	for cmd, want := range map[*exec.Cmd]string{known: "signal: killed", reused: "signal: terminated"} {
		cmd.Process.Signal(syscall.SIGTERM)
		if got := fmt.Sprint(cmd.Wait()); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
