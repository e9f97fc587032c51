package job

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"
)

// kills are the ways to kill a job.
var kills = map[string]func(*Job){
	"at the deadline": (*Job).KillKnown,
	"before a search": (*Job).Kill,
	"by the watchdog": func(j *Job) {
		orders, in := io.Pipe()
		go func() {
			defer in.Close()
			(&Watchdog{in: in, family: j.family}).Watch(j)
		}()
		Watch(orders)
	},
}

// Both the parent and the watchdog kill the groups of the last search without another one, which could take too long. In
// this test, another search would find nothing.
func TestKillNeedsNoSearch(t *testing.T) {
	for name, kill := range kills {
		t.Run(name, func(t *testing.T) {
			j, output := startWithOutput(t, exec.Command("sh", "-c", "timeout 60 sh -c 'echo ready; exec sleep 60'; true"))
			bufio.NewReader(output).ReadString('\n')
			j.Poll()
			wantEndWithoutSearch(t, j, output, kill)
		})
	}
}

// The program can start a session after the last search, and on a system that allows no search.
func TestKillReachesLateSession(t *testing.T) {
	for name, kill := range kills {
		t.Run(name, func(t *testing.T) {
			gate, open, err := os.Pipe()
			if err != nil {
				t.Fatal(err)
			}
			defer gate.Close()
			defer open.Close()
			cmd := exec.Command("sh", "-c", "read line; exec setsid sh -c 'sleep 60 & echo ready; wait'")
			cmd.Stdin = gate
			j, output := startWithOutput(t, cmd)
			j.Poll()
			fmt.Fprintln(open)
			bufio.NewReader(output).ReadString('\n')
			wantEndWithoutSearch(t, j, output, kill)
		})
	}
}

// startWithOutput starts a job that is closed when the test ends.
func startWithOutput(t *testing.T, cmd *exec.Cmd) (j *Job, output *os.File) {
	t.Helper()
	output, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { output.Close() })
	defer w.Close()
	cmd.Stdout = w
	j, err = Start(t.Context(), cmd, idleHelper(), WitnessConfig{Command: func() *exec.Cmd { return exec.Command("true") }})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(j.Close)
	return j, output
}

// wantEndWithoutSearch checks that kill ends all processes that can write to output.
func wantEndWithoutSearch(t *testing.T, j *Job, output *os.File, kill func(*Job)) {
	t.Helper()
	j.family.mark = 0 // turns the search off
	kill(j)
	output.SetReadDeadline(time.Now().Add(20 * time.Second))
	if _, err := io.ReadAll(output); err != nil {
		t.Errorf("got %v, want the end of all processes that can write", err)
	}
	<-j.Ended()
}

// The watchdog spares a known group whose ID the system has reused in another session.
func TestWatchdogSparesReusedID(t *testing.T) {
	sleeper := func(attributes syscall.SysProcAttr) *exec.Cmd {
		cmd := exec.CommandContext(t.Context(), "sleep", "600")
		cmd.SysProcAttr = &attributes
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		return cmd
	}
	known, reused := sleeper(syscall.SysProcAttr{Setpgid: true}), sleeper(syscall.SysProcAttr{Setsid: true})
	const noGroup, noDeadline, noMark, sparing = 0, 0, 0, false
	session := ownSession()
	Watch(strings.NewReader(fmt.Sprintln(noGroup, noDeadline, session, ownGroup(), noMark, sparing, reused.Process.Pid, session, known.Process.Pid, session)))
	for cmd, want := range map[*exec.Cmd]string{known: "signal: killed", reused: "signal: terminated"} {
		cmd.Process.Signal(syscall.SIGTERM)
		if got := fmt.Sprint(cmd.Wait()); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
