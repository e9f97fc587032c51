package main

import (
	"bufio"
	"bytes"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// `pkill -9 -f redlatch` kills redlatch, but not its watchdog. The watchdog then kills all processes of the command.
func TestKilledByCommandLine(t *testing.T) {
	program, err := os.ReadFile(os.Args[0])
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "redlatch") // no other process has this path in its command line
	if err := os.WriteFile(path, program, 0o755); err != nil {
		t.Fatal(err)
	}
	// Redlatch forwards signals to the command only after it has sent the ID of the process group to the watchdog. By
	// the time the command receives the signal, the watchdog is ready to kill the group.
	cmd := exec.Command(path, "run", "night", "-c", `trap "" TERM; sleep 60 & trap "echo watched" TERM; echo ready; while :; do wait; done`)
	cmd.Env = append(os.Environ(), "REDLATCH_REDIS="+newServer(t).Addr())
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewReader(stdout)
	lines.ReadString('\n')
	cmd.Process.Signal(syscall.SIGTERM)
	if line, err := lines.ReadString('\n'); line != "watched\n" {
		t.Fatalf("got %q, %v, want a command that has received the signal", line, err)
	}

	processes, _ := filepath.Glob("/proc/[0-9]*/cmdline")
	for _, process := range processes {
		if text, _ := os.ReadFile(process); bytes.Contains(text, []byte(path)) {
			id, _ := strconv.Atoi(filepath.Base(filepath.Dir(process)))
			syscall.Kill(id, syscall.SIGKILL)
		}
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		io.Copy(io.Discard, lines) // returns when all processes that can write to the pipe have ended
	}()
	select {
	case <-ended:
	case <-time.After(testTimeout):
		t.Errorf("after %v, a process of the command still runs", testTimeout)
	}
	cmd.Wait()
}

// Redlatch warns at once if it has no permission to kill the command.
func TestCommandOfAnotherUser(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("only root can start a process of another user")
	}
	cmd := exec.Command(os.Args[0], "run", "night", "--", "setpriv", "--reuid", "65534", "cat")
	cmd.Env = append(os.Environ(), "REDLATCH_REDIS="+newServer(t).Addr())
	stdin, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	stderr, err := cmd.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	started := make(chan error)
	go func() {
		// This thread is about to drop a Linux capability, so other goroutines must not reuse it. Because this
		// goroutine never calls UnlockOSThread, the thread exits when the goroutine does.
		runtime.LockOSThread()
		if err := unix.Prctl(unix.PR_CAPBSET_DROP, unix.CAP_KILL, 0, 0, 0); err != nil {
			started <- err
			return
		}
		started <- cmd.Start()
	}()
	if err := <-started; err != nil {
		t.Fatal(err)
	}
	defer time.AfterFunc(testTimeout, func() { stdin.Close() }).Stop()
	line, _ := bufio.NewReader(stderr).ReadString('\n')
	if want := ", which runs as another user: "; !strings.Contains(line, want) {
		t.Errorf("got %q, want %q", line, want)
	}
	stdin.Close()
	if err := cmd.Wait(); err != nil {
		t.Error(err)
	}
}

// Without /proc, redlatch finds its watchdog by the name under which it was called.
func TestWithoutProc(t *testing.T) {
	const hideProc = `unshare --map-root-user --mount bash -c 'mount -t tmpfs none /proc && eval "$0"' `
	if out, err := exec.Command("sh", "-c", hideProc+"true").CombinedOutput(); err != nil {
		t.Skipf("this user cannot create a namespace: %s", out)
	}
	for call, want := range map[string]int{
		"$redlatch":                     3,
		"./linked":                      3,
		"PATH=$PWD:$PATH linked":        3,
		"PATH=.:$PATH linked":           3,
		"exec -a no-such-name ./linked": statusNotRun,
	} {
		t.Run(call, func(t *testing.T) {
			t.Parallel()
			h := newHost(t, map[string]string{"script": "sleep 600 & (sleep 0.3; kill $!) & exit 3"})
			h.start(`ln -s $redlatch linked; ` + hideProc + `'` + call + ` run --grace 0.1 job sh script' 2>stderr; echo $? >status`)
			if status := h.number("status"); status != want || h.steps() > 0 {
				t.Errorf("got the status %d, %q and the processes %v, want %d and no step", status, h.read("stderr"), h.processes(), want)
			}
			wantFree(t, h.server, "job")
		})
	}
}
