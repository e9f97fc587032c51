package main

import (
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// patient runs a command with a grace period that no test waits for.
const patient = "$redlatch run --grace 60 --expiry 200 job "

// Ctrl-C reaches a worker once, in any process group, although the script dies before the worker.
func TestTerminalInterruptOfWorker(t *testing.T) {
	const worker = `trap 'echo signal >>log' INT; echo ready
		until [ -s log ]; do sleep 0.05; done; for _ in 1 2 3 4 5 6; do sleep 0.05; done; echo drained >>log`
	for name, script := range map[string]string{
		"in the foreground": `trap 'until [ -s log ]; do sleep 0.01; done; trap - INT; kill -INT $$' INT
			env --default-signal=INT sh worker & wait`,
		"in another group": "set -m; sh worker & set +m; wait",
	} {
		for place, pipe := range map[string]string{"beside the terminal": " | cat", "with the terminal": ""} {
			t.Run(name+" "+place, func(t *testing.T) {
				h := newHost(t, map[string]string{"script": script, "worker": worker})
				s := h.terminal(patient + "bash script" + pipe + "; echo unreached >>log")
				s.waitFor("ready")
				s.typeText(ctrlC)
				s.wantExit("signal: interrupt")
				h.want("log", "signal\ndrained\n")
				wantFree(t, h.server, "job")
			})
		}
	}
}

// The background jobs of a script ignore Ctrl-C, so redlatch ends them without waiting for --grace.
func TestTerminalInterruptOfBackgroundJobs(t *testing.T) {
	h := newHost(t, map[string]string{"script": "sleep 600 & sleep 600 & exec cat"})
	s := h.terminal(patient + "sh script; true")
	h.await("the jobs", func() bool { return h.running("sleep 600") == 2 })
	h.awaitForeground(s, "cat")
	s.typeText(ctrlC)
	s.wantExit("signal: interrupt")
	if h.steps() > 0 {
		t.Errorf("got the processes %v, want no step", h.processes())
	}
}

// Ctrl-C spares a child that redlatch has inherited from a shell, and that is not in the foreground.
func TestTerminalInterruptSparesEarlierChild(t *testing.T) {
	const sidecar = `trap 'echo signal >>log' INT; echo >ready; until [ -e finish ]; do sleep 0.01; done; echo finished >>log`
	h := newHost(t, map[string]string{"sidecar": sidecar})
	s := h.terminal("set -m; sh sidecar & set +m; until [ -e ready ]; do sleep 0.01; done; exec " + patient + "cat")
	h.awaitForeground(s, "cat")
	s.typeText(ctrlC)
	h.await("the release", func() bool { return !h.server.Exists("job") })
	h.start("touch finish")
	h.await("the sidecar's end", func() bool { return h.running("sh sidecar") == 0 })
	h.want("log", "finished\n")
}

// Ctrl-Z and fg work while a step runs in another process group.
func TestTerminalSuspendBesideTimeout(t *testing.T) {
	h := newHost(t, map[string]string{"script": "timeout 600 sleep 600 & exec cat"})
	s := h.terminal("exec bash --norc -i")
	s.typeText(patient + "bash script\n")
	h.await("the step", func() bool { return h.running("sleep 600") == 1 })
	h.awaitForeground(s, "cat")
	s.typeText(ctrlZ)
	s.waitFor("Stopped")
	s.typeText("fg\n")
	h.awaitForeground(s, "cat")
	s.typeAndWait()
	s.typeText(ctrlC)
	h.await("the release", func() bool { return !h.server.Exists("job") })
	if h.steps() > 0 {
		t.Errorf("got the processes %v, want no step", h.processes())
	}
}

// If a script with job control is ended while one of its jobs has the terminal, the caller can read the terminal again.
func TestTerminalReturnsFromJobControl(t *testing.T) {
	h := newHost(t, map[string]string{"script": "echo $PPID >pid; set -m; sleep 600; true"})
	s := h.terminal(patient + `sh script; read -r line; echo "got $line"`)
	h.awaitForeground(s, "sleep 600")
	syscall.Kill(h.number("pid"), syscall.SIGTERM)
	s.typeText("one\n")
	s.waitFor("got one")
}

// awaitForeground waits until a process with the given command line is in the foreground group of the terminal.
func (h *host) awaitForeground(s *terminalSession, line string) {
	h.Helper()
	h.await(line+" in the foreground", func() bool {
		for pid, its := range h.processes() {
			if group, _ := syscall.Getpgid(pid); its == line && group == s.foreground() {
				return true
			}
		}
		return false
	})
}

// awaitWitnesses waits until each witness has left its own process group for that of its command. A test can press a key
// sooner than that. Call awaitWitnesses after the command has begun.
func (h *host) awaitWitnesses() {
	h.Helper()
	h.await("the witnesses", func() bool {
		for pid, line := range h.processes() {
			if group, _ := syscall.Getpgid(pid); line == "witness witness" && group == pid {
				return false
			}
		}
		return true
	})
}

// foreground returns the process group in the foreground of the terminal.
func (s *terminalSession) foreground() (group int) {
	conn, err := s.terminal.SyscallConn()
	if err != nil {
		s.Fatal(err)
	}
	conn.Control(func(fd uintptr) { group, _ = unix.IoctlGetInt(int(fd), unix.TIOCGPGRP) })
	return group
}
