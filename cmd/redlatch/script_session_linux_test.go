package main

import (
	"fmt"
	"os/exec"
	"syscall"
	"testing"
)

// This file tests the processes that leave the session of a script: steps below su -c, and daemons.

// likeSu runs its argument as su -c does: without the mark, in a new session, and below a parent that waits.
const likeSu = "#!/usr/bin/env bash\nulimit -Sx hard; exec setsid --fork --wait sh -c \"$1\""

// sessionEndings end a run whose ID is in the file "pid".
var sessionEndings = map[string]func(*host){
	"SIGTERM": func(h *host) { syscall.Kill(h.number("pid"), syscall.SIGTERM) },
	"SIGQUIT": func(h *host) { syscall.Kill(h.number("pid"), syscall.SIGQUIT) },
	"SIGKILL": func(h *host) { syscall.Kill(h.number("pid"), syscall.SIGKILL) },
	"loss":    func(h *host) { h.server.Del("job") },
}

// startWithID starts a run of the given command, and writes its ID to the file "pid".
func (h *host) startWithID(command string) {
	h.Helper()
	h.start(`ulimit -c 0; (echo $BASHPID >pid; exec $redlatch run --expiry 9 --grace 0.1 job ` + command + ` 2>stderr); echo $? >status`)
}

// wantNoStepAfterTheRun checks that the steps have ended with the run, or soon after a run that was killed.
func (h *host) wantNoStepAfterTheRun() {
	h.Helper()
	if h.number("status") == statusAfter(syscall.SIGKILL) {
		h.await("the end of the steps", func() bool { return h.steps() == 0 })
	}
	if h.steps() > 0 {
		h.Errorf("%s and the processes %v, want no step", h.summary(), h.processes())
	}
}

// A step in another session ends with the run, even if the script that has started it has succeeded.
func TestStepBelowSu(t *testing.T) {
	scripts := map[string]string{
		"in a running script":  `./su 'sleep 600; true'; true`,
		"after a success":      `./su 'sleep 600; true' &`,
		"that ignores SIGTERM": `./su 'trap "" TERM; sleep 600; true'; true`,
		"below the real su":    `su daemon -s /bin/sh -c 'sleep 600; true'; true`,
	}
	for name, script := range scripts {
		for ending, end := range sessionEndings {
			if name == "that ignores SIGTERM" && ending == "SIGTERM" { // such a step drains for as long as it likes
				continue
			}
			t.Run(name+" "+ending, func(t *testing.T) {
				t.Parallel()
				if name == "below the real su" && exec.Command("su", "daemon", "-s", "/bin/sh", "-c", "true").Run() != nil {
					t.Skip("this user cannot use su")
				}
				h := newHost(t, map[string]string{"script": script, "su": likeSu})
				h.startWithID("sh script")
				h.await("the step", func() bool { return h.running("sleep 600") == 1 })
				if name == "after a success" {
					h.wantLockKept()
				}
				end(h)
				h.wantNoStepAfterTheRun()
			})
		}
	}
}

// If su is the command itself, it dies together with redlatch. The watchdog must already know the step.
func TestKilledAboveSu(t *testing.T) {
	t.Parallel()
	onShortLock(t, func(seconds int) (bool, string) {
		h := newHost(t, map[string]string{"su": likeSu})
		h.startWithID(fmt.Sprintf(`./su 'sleep %d; touch ready; sleep 600; true'`, seconds))
		h.awaitFile("ready")
		syscall.Kill(h.number("pid"), syscall.SIGKILL)
		h.await("the end of the watchdog", func() bool { return h.running("watchdog watchdog") == 0 })
		h.start(`sleep 0.2; touch later`) // a killed process takes a moment to end
		h.awaitFile("later")
		return h.steps() == 0, fmt.Sprint("got the processes ", h.processes())
	})
}

// The daemon of a successful script survives the end of the script's other processes. So do the daemon's later sessions.
func TestDaemonOfASuccessfulScript(t *testing.T) {
	const daemon = `until [ -e connect ]; do sleep 0.01; done; setsid sleep 700 & exec sleep 700`
	for ending, end := range sessionEndings {
		t.Run(ending, func(t *testing.T) {
			t.Parallel()
			const script = `setsid -f sh -c 'touch detached; . ./daemon'; until [ -e detached ]; do sleep 0.01; done; sleep 600 &`
			h := newHost(t, map[string]string{"script": script, "daemon": daemon})
			h.startWithID("sh script")
			h.wantLockKept()
			h.touch("connect")
			h.await("the daemon", func() bool { return h.running("sleep 700") == 2 })
			end(h)
			h.wantNoStepAfterTheRun()
			h.await("the end of the watchdog", func() bool { return h.running("watchdog watchdog") == 0 })
			if stopped, awake := h.states("sleep 700"); stopped > 0 || awake != 2 {
				t.Errorf("got the processes %v, want both daemons", h.processes())
			}
		})
	}
}

// A daemon that redlatch cannot kill does not keep the lock of an interrupted script.
func TestDaemonOfAnotherUserAfterSIGTERM(t *testing.T) {
	skipUnlessRoot(t)
	t.Parallel()
	h := newHost(t, map[string]string{"script": `echo $PPID >pid; setsid -f setpriv --reuid 65534 sleep 700; exec sleep 600`})
	h.start(withoutKill + `$redlatch run job sh script 2>stderr; echo $? >status`)
	h.await("the daemon", func() bool { return h.running("sleep 700")+h.running("sleep 600") == 2 })
	syscall.Kill(h.number("pid"), syscall.SIGTERM)
	h.wantNoStepAfterTheRun()
	wantFree(t, h.server, "job")
}

// A cold backup restarts its service in a trap. That daemon is younger than the signal, and survives.
func TestDaemonOfATrap(t *testing.T) {
	const restart = `setsid -f sh -c 'touch detached; exec sleep 700'; until [ -e detached ]; do sleep 0.01; done`
	for _, ending := range []string{"SIGTERM", "SIGQUIT", "loss"} {
		t.Run(ending, func(t *testing.T) {
			t.Parallel()
			const script = `trap '. ./restart; exit 3' TERM QUIT; touch ready; while :; do :; done`
			h := newHost(t, map[string]string{"script": script, "restart": restart})
			h.start(`(echo $BASHPID >pid; exec $redlatch run --grace 5 --expiry 12 job sh script 2>stderr); echo $? >status`)
			h.awaitFile("ready")
			sessionEndings[ending](h)
			h.number("status")
			h.await("the daemon", func() bool { return h.running("sleep 700") == 1 })
		})
	}
}

// If a signal of another process kills the parent of a step, redlatch ends the step, with or without the mark.
func TestSuIsKilled(t *testing.T) {
	t.Parallel()
	for _, parent := range []string{"./su", "setsid --fork --wait sh -c"} {
		h := newHost(t, map[string]string{"su": likeSu})
		h.startWithID(parent + ` 'sleep 600 & until grep -q sleep /proc/$!/comm; do :; done; kill -KILL $PPID; wait'`)
		if got := h.summary(); h.steps() > 0 {
			t.Errorf("%s: %s and the processes %v, want no step", parent, got, h.processes())
		}
	}
}
