package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"

	"github.com/redlatch/redlatch/internal/proof/slow"
)

// A host is a directory in which a test runs shell scripts, with a server of its own. The scripts find redlatch in
// $redlatch. When the test ends, the host kills the processes that still work in the directory.
type host struct {
	*testing.T
	dir    string
	server *miniredis.Miniredis
}

// newHost returns a host with the given executable files.
func newHost(t *testing.T, files map[string]string) *host {
	t.Helper()
	slow.SkipIfShort(t) // the scripts of all tests together start thousands of processes
	for _, tool := range []string{"bash", "flock", "gzip", "make", "setsid", "timeout", "xargs"} {
		if _, err := exec.LookPath(tool); err != nil && os.Getenv("CI") == "" {
			t.Skipf("the scripts need %s", tool)
		}
	}
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	h := &host{t, dir, newServer(t)}
	// While a file is open for writing, a parallel test could fork, and Linux would then refuse to run the file.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	t.Cleanup(func() {
		h.await("the end of all processes", func() bool {
			left := h.processes()
			for pid := range left {
				syscall.Kill(pid, syscall.SIGKILL)
			}
			return len(left) == 0
		})
	})
	return h
}

// A launcher starts a command line of bash on a host, and does not wait for it.
type launcher func(h *host, line string)

var launchers = map[string]launcher{"without a terminal": (*host).start, "in a terminal": func(h *host, line string) { h.terminal(line) }}

// start runs a command line of bash in a new session without a terminal, as cron does.
func (h *host) start(line string) {
	h.Helper()
	cmd := exec.Command("bash", "-c", line)
	cmd.Dir, cmd.SysProcAttr = h.dir, &syscall.SysProcAttr{Setsid: true}
	cmd.Env = append(os.Environ(), "REDLATCH_REDIS="+h.server.Addr(), "redlatch="+os.Args[0])
	if err := cmd.Start(); err != nil {
		h.Fatal(err)
	}
	go cmd.Wait()
}

// terminal runs a command line of bash in a new terminal.
func (h *host) terminal(line string) *terminalSession {
	h.Helper()
	return startTerminal(h.T, h.server, "bash", "-c", `cd "$0" || exit; `+line, h.dir)
}

// read returns the contents of a file, or "" if it does not exist.
func (h *host) read(name string) string {
	text, _ := os.ReadFile(filepath.Join(h.dir, name))
	return string(text)
}

// number waits until a file has a line, and returns the number in that line.
func (h *host) number(name string) (n int) {
	h.Helper()
	h.await("the file "+name, func() bool { return strings.HasSuffix(h.read(name), "\n") })
	if _, err := fmt.Sscan(h.read(name), &n); err != nil {
		h.Fatal(err)
	}
	return n
}

// awaitFile waits until a file exists.
func (h *host) awaitFile(name string) {
	h.Helper()
	h.await("the file "+name, func() bool {
		_, err := os.Stat(filepath.Join(h.dir, name))
		return err == nil
	})
}

// touch creates an empty file.
func (h *host) touch(name string) {
	h.Helper()
	if err := os.WriteFile(filepath.Join(h.dir, name), nil, 0o644); err != nil {
		h.Fatal(err)
	}
}

// await polls until the condition holds, because other processes cannot notify the test.
func (h *host) await(what string, holds func() bool) {
	h.Helper()
	for deadline := time.Now().Add(testTimeout); !holds(); <-time.After(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			h.Fatalf("waited %v for %s; the processes are %v, and stderr has %q", testTimeout, what, h.processes(), h.read("stderr"))
		}
	}
}

// processes returns the command lines of the processes that work in the directory, by their IDs.
func (h *host) processes() map[int]string {
	lines := make(map[int]string)
	all, _ := filepath.Glob("/proc/[0-9]*")
	for _, process := range all {
		if dir, _ := os.Readlink(process + "/cwd"); dir == h.dir {
			pid, _ := strconv.Atoi(filepath.Base(process))
			line, _ := os.ReadFile(process + "/cmdline")
			lines[pid] = strings.TrimSpace(strings.ReplaceAll(string(line), "\x00", " "))
		}
	}
	return lines
}

// states counts the stopped and the other processes whose command line ends with the given text.
func (h *host) states(suffix string) (stopped, others int) {
	for pid, line := range h.processes() {
		stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
		switch {
		case !strings.HasSuffix(line, suffix):
		case strings.Contains(string(stat), ") T "):
			stopped++
		default:
			others++
		}
	}
	return stopped, others
}

// running returns the number of processes with the given command line.
func (h *host) running(line string) (n int) {
	for _, its := range h.processes() {
		if its == line {
			n++
		}
	}
	return n
}

// want checks the contents of a file.
func (h *host) want(name, want string) {
	h.Helper()
	if got := h.read(name); got != want {
		h.Errorf("%s: got %q, want %q", name, got, want)
	}
}
