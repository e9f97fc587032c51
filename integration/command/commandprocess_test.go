package command

import (
	"bytes"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/redlatch/redlatch/integration/internal/expect"
)

// wantNoProcesses checks that all processes of a script have ended, and kills the remaining processes.
func wantNoProcesses(t *testing.T, work string) {
	t.Helper()
	for pid, line := range processesOf(work) {
		t.Errorf("this process of the script is left: %s", line)
		syscall.Kill(pid, syscall.SIGKILL)
	}
}

// awaitWatchdog waits until a script has no watchdog. The watchdog of a killed redlatch can outlive the processes that it
// kills, and has no parent that waits for it.
func awaitWatchdog(t *testing.T, work string) {
	t.Helper()
	expect.Eventually(t, "the exit of the watchdog", func() bool {
		for _, line := range processesOf(work) {
			if strings.HasPrefix(line, "watchdog ") {
				return false
			}
		}
		return true
	})
}

// processesOf returns the command lines of a script's processes, by their IDs. It finds them by their environment, which
// contains the directory of the script.
func processesOf(work string) map[int]string {
	lines := make(map[int]string)
	variable := []byte("WORK=" + work + "\x00")
	processes, _ := filepath.Glob("/proc/[0-9]*")
	for _, process := range processes {
		if environment, err := os.ReadFile(process + "/environ"); err != nil || !bytes.Contains(environment, variable) {
			continue
		}
		line, _ := os.ReadFile(process + "/cmdline")
		if pid, err := strconv.Atoi(filepath.Base(process)); err == nil {
			lines[pid] = strings.ReplaceAll(string(line), "\x00", " ")
		}
	}
	return lines
}
