package job

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"
)

// If a program stops itself as soon as it runs, it stays stopped until another process resumes it. The program can stop
// before or after Start returns. The test starts many programs, so that both cases occur.
func TestStartKeepsProgramStopped(t *testing.T) {
	for range 100 {
		j, err := Start(t.Context(), exec.Command("sh", "-c", "kill -STOP $$"), idleHelper(), WitnessConfig{Command: idleHelper})
		if err != nil {
			t.Fatal(err)
		}
		for !stopped(t, j.program) {
			select {
			case <-j.Ended():
				t.Fatal("Start has continued the program")
			case <-time.After(time.Millisecond): // poll, because Linux notifies only the Job when the program stops
			}
		}
		j.Signal(syscall.SIGCONT)
		<-j.Ended()
		j.Close()
	}
}

// idleHelper stands in for the founder, and for the witness if the test runs at a terminal.
func idleHelper() *exec.Cmd { return exec.Command("sh", "-c", "echo; exec cat >/dev/null") }

// stopped reports whether a signal has stopped a process. It returns false if the process has ended.
func stopped(t *testing.T, process int) bool {
	t.Helper()
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", process))
	if err != nil && !os.IsNotExist(err) {
		t.Fatal(err)
	}
	return strings.Contains(string(stat), ") T ")
}
