package main

import (
	"strings"
	"testing"
)

// This file tests commands that leave their first process group, which they can do because they do not lead it.

// gated is a job that works until the file "finish" exists, and then fails.
const gated = `echo >began; until [ -e finish ]; do sleep 0.01; done; echo finished >>log; exit 3`

// setsid(1) forks if it leads a group, and would then exit with 0 before its job.
func TestSetsidHoldsTheLock(t *testing.T) {
	commands := []string{"setsid sh work", "setsid -w sh work", "nice setsid sh work", "-c 'exec setsid sh work'", "$redlatch run inner setsid sh work"}
	for place, launch := range launchers {
		for _, command := range commands {
			t.Run(command+" "+place, func(t *testing.T) {
				t.Parallel()
				h := newHost(t, map[string]string{"work": gated})
				launch(h, patient+command+` 2>stderr; echo $? >status`)
				h.awaitFile("began")
				h.start(`$redlatch run -n -E 9 job true; echo $? >rival`)
				rival := h.number("rival")
				h.touch("finish")
				if status := h.number("status"); rival != 9 || status != 3 {
					t.Errorf("got the status %d, and %d for a rival, want 3 and 9", status, rival)
				}
				h.want("stderr", "")
				wantFree(t, h.server, "job")
			})
		}
	}
}

// As below flock(1), setsid -f starts a daemon, and the run does not wait for it.
func TestSetsidWithForkStartsADaemon(t *testing.T) {
	t.Parallel()
	h := newHost(t, map[string]string{"work": gated})
	h.start(patient + `setsid -f sh work; echo $? >status`)
	if status := h.number("status"); status != 0 {
		t.Errorf("got the status %d, want 0", status)
	}
	wantFree(t, h.server, "job")
	h.touch("finish")
	h.await("the daemon's work", func() bool { return h.read("log") == "finished\n" })
}

// The command's own session is no daemon's, so its remaining processes keep the lock, in any group.
func TestLeftoverOfSetsid(t *testing.T) {
	for _, script := range []string{"sh work &", "set -m; sh work &"} {
		t.Run(script, func(t *testing.T) {
			t.Parallel()
			h := newHost(t, map[string]string{"script": script, "work": gated})
			h.startWithID("setsid bash script")
			h.wantLockKept()
			h.touch("finish")
			h.number("status")
			h.want("log", "finished\n")
		})
	}
}

func TestMovedCommandEndsWithTheRun(t *testing.T) {
	for _, mover := range []string{"setsid", "nice timeout 700"} {
		for ending, end := range sessionEndings {
			t.Run(mover+" "+ending, func(t *testing.T) {
				t.Parallel()
				h := newHost(t, map[string]string{"script": "sleep 600; true"})
				h.startWithID(mover + " sh script")
				h.await("the step", func() bool { return h.running("sleep 600") == 1 })
				end(h)
				h.wantNoStepAfterTheRun()
			})
		}
	}
}

// The command begins in the foreground. If it leaves the terminal, redlatch takes over, and forwards Ctrl-C.
func TestCtrlCReachesMovedCommand(t *testing.T) {
	const script = `trap 'echo signal >>log; exit 3' INT; ` + idle
	for mover, front := range map[string]string{"setsid": "sh caller", "nice timeout 600": "sh script"} {
		t.Run(mover, func(t *testing.T) {
			t.Parallel()
			h, s := startCaller(t, map[string]string{"caller": "$lock " + mover + " sh script; echo unreached >>log", "script": script})
			h.awaitFile("began")
			h.awaitForeground(s, front)
			s.typeText(ctrlC)
			h.await("the trap", func() bool { return h.read("log") != "" })
			h.awaitIdle()
			wantPassages(t, h.read("log"), "signal")
			if strings.Contains(h.read("log"), "unreached") {
				t.Error("the caller has continued after Ctrl-C")
			}
			wantFree(t, h.server, "job")
		})
	}
}

// The command can read from the terminal after its move, and so can the caller afterwards.
func TestMovedCommandReadsTheTerminal(t *testing.T) {
	for _, mover := range []string{"setsid", "timeout 600", "nice timeout 600", `sh -c 'sleep 0.3; exec timeout 600 "$@"' sh`} {
		t.Run(mover, func(t *testing.T) {
			t.Parallel()
			h := newHost(t, map[string]string{"ask": `read -r line; echo "$1 got $line"`})
			s := h.terminal(patient + mover + " sh ask command; sh ask caller")
			for _, reader := range []string{"command", "caller"} {
				s.typeText("word\n")
				s.waitFor(reader + " got word")
			}
		})
	}
}

// At its exit, an interactive shell gives the terminal back to the group in which it has started.
func TestInteractiveShellReturnsToItsGroup(t *testing.T) {
	for _, shell := range []string{"sh -i", "bash --norc -i"} {
		t.Run(shell, func(t *testing.T) {
			t.Parallel()
			h := newHost(t, nil)
			s := h.terminal(patient + shell + "; echo $? >status")
			s.typeText("echo >began\n")
			h.awaitFile("began")
			h.await("the end of the witness", func() bool { return h.running("witness witness") == 0 })
			s.typeText("exit 3\n")
			if status := h.number("status"); status != 3 {
				t.Errorf("got the status %d, want 3", status)
			}
		})
	}
}

// A closed terminal does not signal another session, so redlatch must forward its own SIGHUP.
func TestHangUpReachesSetsid(t *testing.T) {
	t.Parallel()
	h, s := startCaller(t, map[string]string{"caller": "$lock setsid sh script", "script": idle})
	h.awaitFile("began")
	h.awaitForeground(s, "sh caller")
	s.terminal.Close()
	h.await("the end of all processes", func() bool { return len(h.processes()) == 0 })
	wantFree(t, h.server, "job")
}

// Ctrl-Z and fg work in the command's new group.
func TestSuspendMovedCommand(t *testing.T) {
	t.Parallel()
	const work = `echo >began; read line; exit 3` // does not fork, because a shell cannot stop during a vfork
	h, s := startCaller(t, map[string]string{"caller": "$lock nice timeout 600 sh work; echo $? >status", "work": work})
	h.awaitWatchedCommand(s)
	h.awaitForeground(s, "sh work")
	h.await("the stop", func() bool { // the SIGCONT that accompanies the terminal's move can undo the first Ctrl-Z
		s.typeText(ctrlZ)
		return s.matchWithin(testTimeout/4, "Stopped")
	})
	h.await("the stop of the step and the run", func() bool {
		_, awake := h.states("sh work")
		return awake == 0
	})
	s.typeText("fg\n")
	h.awaitForeground(s, "sh work")
	s.typeText("\n")
	if status := h.number("status"); status != 3 {
		t.Errorf("got the status %d, want 3", status)
	}
}

// Ctrl-Z cannot stop another session, so it stops only the caller. Redlatch keeps running, and releases the lock in time.
func TestSuspendSparesSetsid(t *testing.T) {
	t.Parallel()
	h, s := startCaller(t, map[string]string{
		"caller": "$lock setsid sh work; echo $? >status",
		"work":   `sh step; exit 3`,
		"step":   `trap exit TSTP; ` + idle, // ends when redlatch has forwarded the signal
	})
	h.awaitFile("began")
	h.awaitForeground(s, "sh caller")
	s.typeText(ctrlZ)
	s.waitFor("Stopped")
	h.await("the release", func() bool { return !h.server.Exists("job") })
	s.typeText("fg\n")
	if status := h.number("status"); status != 3 {
		t.Errorf("got the status %d, want 3", status)
	}
}
