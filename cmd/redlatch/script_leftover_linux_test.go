package main

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"
)

// This file tests the processes that outlive a script.

// ended is the beginning of the message about the background processes of a script for sh.
const ended = "redlatch: sh has exited: its background processes were ended before the lock was released, among them "

// untilScriptEnds is a part of a script. It waits until redlatch has collected the exit status of the script.
const untilScriptEnds = "while kill -0 $$ 2>/dev/null; do sleep 0.01; done; "

// leftovers are the ways in which a script can leave the process "sleep 600" behind.
var leftovers = []string{
	"sleep 600 &",
	"timeout 600 sleep 600 &",
	"trap '' TERM; sleep 600 &",
	"bash -c 'ulimit -Sx hard; set -m; sleep 600 &';", // runuser also resets the limits
}

// keeps matches the message about a process that keeps the lock.
const keeps = `redlatch: sh has exited, but \w+ \(process \d+\) still runs, and keeps the lock\n`

// wantMatch checks the whole contents of a file.
func (h *host) wantMatch(name, pattern string) {
	h.Helper()
	if got := h.read(name); !regexp.MustCompile(`^` + pattern + `$`).MatchString(got) {
		h.Errorf("%s: got %q, want %q", name, got, pattern)
	}
}

// signalAll sends a signal to the processes with the given command line, once there is one.
func (h *host) signalAll(line string, s syscall.Signal) {
	h.Helper()
	h.await(line, func() bool { return h.running(line) > 0 })
	for pid, its := range h.processes() {
		if its == line {
			syscall.Kill(pid, s)
		}
	}
}

// wantLockKept waits until redlatch has named a process that keeps the lock. It checks that the run then continues.
func (h *host) wantLockKept() {
	h.Helper()
	h.await("the message", func() bool { return h.read("stderr")+h.read("status") != "" })
	h.start(`$redlatch run -w 0.5 job true; echo $? >next`)
	if next := h.number("next"); next != 1 || h.read("status") != "" {
		h.Fatalf("got the status %d of the next run, and %q, want a lock that is still held", next, h.read("stderr"))
	}
}

// As with flock(1), a process that a script leaves behind keeps the lock. Redlatch says so once.
func TestProcessThatOutlivesTheGrace(t *testing.T) {
	for _, script := range leftovers {
		t.Run(script, func(t *testing.T) {
			t.Parallel()
			h := newHost(t, map[string]string{"script": script + " exit 3"})
			h.start(`(sleep 700 & exec $redlatch run --grace 0.1 job sh script 2>stderr); echo $? >status`)
			h.wantLockKept()
			h.signalAll("sleep 600", syscall.SIGKILL)
			h.await("the end", func() bool { return h.read("status") != "" })
			h.want("status", "3\n")
			h.wantMatch("stderr", keeps)
			wantFree(t, h.server, "job")
		})
	}
}

// Without a terminal, only another process can have stopped a leftover, and can resume it.
func TestStoppedLeftover(t *testing.T) {
	t.Parallel()
	h := newHost(t, map[string]string{
		"script": `sh upload & until grep -q stopped /proc/$!/status; do :; done`,
		"upload": `kill -STOP $$; echo complete >log`,
	})
	h.start(`$redlatch run --grace 0 job sh script 2>stderr; echo $? >status`)
	h.wantLockKept()
	h.signalAll("sh upload", syscall.SIGCONT)
	if got := h.summary(); h.read("status")+h.read("log") != "0\ncomplete\n" {
		t.Error(got)
	}
}

// The processes of a killed script have only --grace. Redlatch then ends them, and says so.
func TestProcessThatOutlivesAKilledScript(t *testing.T) {
	for _, script := range leftovers {
		t.Run(script, func(t *testing.T) {
			t.Parallel()
			h := newHost(t, map[string]string{"script": script + " kill -KILL $$"})
			h.start(`(sleep 700 & exec $redlatch run --grace 0.1 job sh script 2>stderr); echo $? >status`)
			if status, left := h.number("status"), h.running("sleep 600"); status != 137 || left > 0 {
				t.Errorf("got the status %d and %d processes, want 137 and none", status, left)
			}
			h.wantMatch("stderr", ended+`\w+ \(process \d+\)\n`)
			wantFree(t, h.server, "job")
		})
	}
}

// A signal that ends a leftover might have cut the work short, so the run does not succeed.
func TestSignalAfterTheScript(t *testing.T) {
	for _, s := range []syscall.Signal{syscall.SIGTERM, syscall.SIGQUIT} {
		t.Run(s.String(), func(t *testing.T) {
			t.Parallel()
			h := newHost(t, map[string]string{"script": "echo $PPID >pid; sleep 600 &"})
			h.start(`$redlatch run --grace 0.1 job sh script 2>stderr; echo $? >status`)
			h.wantLockKept()
			syscall.Kill(h.number("pid"), s)
			if got := h.summary(); h.number("status") != statusAfter(s) || h.steps() > 0 {
				t.Error(got)
			}
		})
	}
}

// A message of redlatch that has no reader neither ends the command nor leaves the lock taken.
func TestMessagesWithoutAReader(t *testing.T) {
	h := newHost(t, nil)
	h.start(`exec 5> >(true); wait $!; $redlatch run -v --grace 0 job -c 'sleep 0.2 & exit 3' 2>&5; echo $? >status`)
	if status := h.number("status"); status != 3 {
		t.Errorf("got the status %d, want 3", status)
	}
	wantFree(t, h.server, "job")
}

// A helper that a trap starts after a SIGTERM has --grace, which begins when the older processes have ended.
func TestHelperAfterSIGTERM(t *testing.T) {
	const helper = `sleep 600 & echo $! >helper; until grep -q sleep /proc/$!/comm; do :; done`
	const worker = `trap 'until [ -s helper ]; do sleep 0.01; done; sleep 0.3; kill -0 $(cat helper) && echo drained >log; exit' TERM
		kill $1; while :; do :; done`
	for name, test := range map[string]struct{ script, log string }{
		"alone":           {`trap '` + helper + `; exit 3' TERM; kill $PPID; while :; do :; done`, ""},
		"beside a worker": {`trap '` + helper + `; exit 3' TERM; sh worker $PPID & wait`, "drained\n"},
		"in another group": {
			`trap 'bash -c "set -m; . ./start"; exit 3' TERM; kill $PPID; while :; do :; done`, "",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := newHost(t, map[string]string{"script": test.script, "worker": worker, "start": helper})
			h.start(`$redlatch run --grace 0.01 job sh script 2>stderr; echo $? >status`)
			if status := h.number("status"); status != 3 || h.steps() > 0 {
				t.Errorf("got the status %d and the processes %v, want 3 and no step", status, h.processes())
			}
			h.want("log", test.log)
			h.want("stderr", fmt.Sprintf("%ssleep (process %d)\n", ended, h.number("helper")))
			wantFree(t, h.server, "job")
		})
	}
}

// A leftover is reported even if SIGKILL overtakes the search for its name. Only some runs have that order.
func TestLeftoverWithoutGrace(t *testing.T) {
	t.Parallel()
	for range 20 {
		h := newHost(t, map[string]string{"script": `sleep 600 & echo $! >helper; until grep -q sleep /proc/$!/comm; do :; done; kill -KILL $$`})
		h.start(`$redlatch run --grace 0 --expiry 200 --node-timeout 20 job sh script 2>stderr; echo $? >status`)
		h.number("status")
		h.want("stderr", fmt.Sprintf("%ssleep (process %d)\n", ended, h.number("helper")))
	}
}

// Ctrl-C ends the wait for a script's background job, and the calling script. The script's success still counts.
func TestInterruptOfTheWaitForLeftovers(t *testing.T) {
	t.Parallel()
	h := newHost(t, map[string]string{"script": "(" + untilScriptEnds + "sleep 0.2; echo ready; exec sleep 600) &"})
	s := h.terminal(`$redlatch run --grace 60 --expiry 200 --min-hold 1h job sh script; echo unreached >log`)
	s.waitFor("ready")
	s.typeText(ctrlC)
	s.wantExit("signal: interrupt")
	h.want("log", "")
	if !h.retained() || h.steps() > 0 {
		t.Errorf("got the keys %q and the processes %v, want a retained lock and no step", h.server.Keys(), h.processes())
	}
}

// retained reports whether --min-hold keeps the lock "job".
func (h *host) retained() bool {
	value, _ := h.server.Get("job")
	return strings.HasSuffix(value, "/retained")
}

// onShortLock plays a script with a --max-hold or an --expiry of the given seconds. On a busy machine, the script can miss
// that time, so onShortLock repeats a play that returns false with more time.
func onShortLock(t *testing.T, play func(seconds int) (right bool, got string)) {
	t.Helper()
	var got string
	for _, seconds := range []int{1, 3, 8} {
		var right bool
		if right, got = play(seconds); right {
			return
		}
	}
	t.Error(got)
}

// summary waits for the end of a run, and describes its results.
func (h *host) summary() string {
	status := h.number("status")
	return fmt.Sprintf("got the status %d, the log %q, the keys %q and %q", status, h.read("log"), h.server.Keys(), h.read("stderr"))
}

// retentions are the flags with which the success of a script keeps other hosts from repeating it.
var retentions = []string{"--min-hold 1h", "--once 1h"}

// If --max-hold ends a leftover, the status says so. But no host repeats the script.
func TestMaxHoldAfterTheScript(t *testing.T) {
	for _, retention := range retentions {
		t.Run(retention, func(t *testing.T) {
			t.Parallel()
			onShortLock(t, func(seconds int) (bool, string) {
				h := newHost(t, map[string]string{"script": "trap '' TERM; sleep 600 &"})
				h.start(fmt.Sprintf(`$redlatch run %s --max-hold %d --grace 0.1 job sh script 2>stderr; echo $? >status`, retention, seconds))
				got := h.summary()
				reported := strings.Contains(h.read("stderr"), "background processes were ended after --max-hold")
				return h.number("status") == statusMaxHold && reported && h.retained() && h.steps() == 0, got
			})
		})
	}
}

// A command receives SIGTERM and its grace even if redlatch notices --max-hold late.
func TestMaxHoldWhileRedlatchIsStopped(t *testing.T) {
	t.Parallel()
	onShortLock(t, func(seconds int) (bool, string) {
		script := fmt.Sprintf("trap 'echo tidied >log; exit' TERM; kill -STOP $PPID; sleep %d.2; kill -CONT $PPID; while :; do :; done", 2*seconds)
		h := newHost(t, map[string]string{"script": script})
		h.start(fmt.Sprintf(`$redlatch run --expiry 100 --max-hold %d --grace %[1]d job sh script 2>stderr; echo $? >status`, seconds))
		got := h.summary()
		return h.number("status") == statusMaxHold && h.read("log") == "tidied\n", got
	})
}

// A script that --max-hold has ended has not finished, even if its trap exits with 0.
func TestMaxHoldBeforeTheScript(t *testing.T) {
	t.Parallel()
	h := newHost(t, map[string]string{"script": "trap 'exit 0' TERM; sleep 600 & wait"})
	h.start(`$redlatch run --min-hold 1h --max-hold 0.3 job sh script 2>stderr; echo $? >status`)
	if status := h.number("status"); status != statusMaxHold {
		t.Errorf("got the status %d, want %d", status, statusMaxHold)
	}
	wantFree(t, h.server, "job")
}

// If a loss ends a leftover, the status says so. But no host repeats a script that has succeeded.
func TestLossAfterTheScript(t *testing.T) {
	for _, retention := range retentions {
		for _, exit := range []string{"exit 0", "exit 3"} {
			t.Run(retention+" "+exit, func(t *testing.T) {
				t.Parallel()
				h := newHost(t, map[string]string{"script": "sleep 600 & " + exit})
				h.start(`$redlatch run ` + retention + ` --expiry 9 --grace 0.1 job sh script 2>stderr; echo $? >status`)
				h.await("the message", func() bool { return h.read("stderr") != "" })
				h.server.Del("job")
				got := h.summary()
				reported := strings.Contains(h.read("stderr"), `background processes were ended: lock "job": the lock is lost`)
				retained := h.retained() && h.server.TTL("job") > 50*time.Minute
				if h.number("status") != statusLost || !reported || retained != (exit == "exit 0") || h.steps() > 0 {
					t.Error(got)
				}
			})
		}
	}
}

// A standby polls, so the success must be recorded before a slow leftover has ended.
func TestRetentionBeforeTheEndOfALeftover(t *testing.T) {
	t.Parallel()
	h := newHost(t, map[string]string{"script": "trap '' TERM; (" + untilScriptEnds + "sleep 0.5; touch ready; exec sleep 600) &"})
	h.start(`$redlatch run --once 1h --grace 10 --expiry 24 job sh script 2>stderr; echo $? >status`)
	h.awaitFile("ready")
	h.server.Del("job")
	h.await("the retained lock", h.retained)
	h.signalAll("sleep 600", syscall.SIGKILL) // fails if the grace has already ended
	if got := h.summary(); h.number("status") != statusLost || !h.retained() {
		t.Error(got)
	}
}

// If the lock is lost in an outage, the success is recorded when the server returns.
func TestRetentionAfterAnOutage(t *testing.T) {
	t.Parallel()
	onShortLock(t, func(seconds int) (bool, string) {
		h := newHost(t, map[string]string{"script": "sleep 600 &"})
		h.start(fmt.Sprintf(`$redlatch run --min-hold 1h --grace 0 --expiry %d job sh script 2>stderr; echo $? >status`, seconds+3))
		h.await("the message", func() bool { return h.read("stderr") != "" })
		h.await("the leftover", func() bool { return h.steps() == 1 })
		h.server.SetError("LOADING the server is away")
		h.await("the end of the leftover", func() bool { return h.steps() == 0 })
		h.server.SetError("")
		got := h.summary()
		return h.number("status") == statusLost && h.retained(), got
	})
}

// A script can handle a signal, and then exit with 0. If redlatch ends its leftover, the run still does not succeed.
func TestLeftoverAfterAHandledSignal(t *testing.T) {
	t.Parallel()
	h := newHost(t, map[string]string{"script": "trap over=yes QUIT; kill -QUIT $PPID; until [ $over ]; do :; done; sleep 600 &"})
	h.start(`$redlatch run --grace 0.1 job sh script 2>stderr; echo $? >status`)
	if got := h.summary(); h.number("status") != statusAfter(syscall.SIGQUIT) || h.steps() > 0 {
		t.Error(got)
	}
}

// If another client has the lock after the loss, the success cannot be recorded, and redlatch says so.
func TestRivalAfterTheScript(t *testing.T) {
	t.Parallel()
	h := newHost(t, map[string]string{"script": "sleep 600 &"})
	h.start(`$redlatch run --min-hold 1h --expiry 9 --grace 0.1 job sh script 2>stderr; echo $? >status`)
	h.await("the message", func() bool { return h.read("stderr") != "" })
	h.server.Set("job", "rival")
	got := h.summary()
	if value, _ := h.server.Get("job"); h.number("status") != statusLost || value != "rival" || !strings.Contains(got, "another host might repeat it") {
		t.Error(got)
	}
}

// If the watchdog has killed a leftover, the run does not succeed.
func TestLeftoverWhileRedlatchIsStopped(t *testing.T) {
	t.Parallel()
	h := newHost(t, map[string]string{"script": "echo $PPID >pid; sleep 600 &"})
	h.start(`$redlatch run --expiry 3 --grace 0 job sh script 2>stderr; echo $? >status`)
	h.await("the message", func() bool { return h.read("stderr") != "" })
	h.await("the leftover", func() bool { return h.steps() == 1 }) // a process has its new name before its arguments
	syscall.Kill(h.number("pid"), syscall.SIGSTOP)
	h.await("the watchdog", func() bool { return h.steps() == 0 })
	syscall.Kill(h.number("pid"), syscall.SIGCONT)
	if got := h.summary(); h.number("status") != statusLost {
		t.Error(got)
	}
}

// A script has not finished if it ends while redlatch is stopped beyond the expiry, because the watchdog may have ended it.
func TestExitWhileRedlatchIsStopped(t *testing.T) {
	for name, script := range map[string]string{
		"killed":         "exec sleep 600",
		"unseen success": "sleep 600 & exit 0",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			onShortLock(t, func(seconds int) (bool, string) {
				const stop = "echo $PPID >pid; sleep 0.2; kill -STOP $PPID; until grep -q stopped /proc/$PPID/status; do :; done; "
				h := newHost(t, map[string]string{"script": stop + script})
				h.start(fmt.Sprintf(`$redlatch run --expiry %d --grace 0 job sh script 2>stderr; echo $? >status`, seconds+1))
				pid := h.number("pid")
				h.await("the expiry", func() bool { return !h.server.Exists("job") && h.running("sh script")+h.steps() == 0 })
				syscall.Kill(pid, syscall.SIGCONT)
				got := h.summary()
				return h.number("status") == statusLost, got
			})
		})
	}
}

// withoutKill runs a command as root, but without the right to kill the processes of other users.
const withoutKill = "setpriv --bounding-set -kill "

func skipUnlessRoot(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("only root can start a process of another user")
	}
}

// foreign is a part of a script. It starts a background process as another user.
const foreign = `setpriv --reuid 65534 sleep 700 & echo $! >foreign; while kill -0 $! 2>/dev/null; do sleep 0.01; done; `

// A finished script's daemon of another user continues without the lock, after all other processes have ended.
func TestDaemonOfAnotherUser(t *testing.T) {
	skipUnlessRoot(t)
	for name, rest := range map[string]string{
		"alone":         "",
		"beside a step": "set +m; (sleep 0.5; echo complete >log) &",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := newHost(t, map[string]string{"script": "set -m; " + foreign + rest + " exit 3"})
			h.start(withoutKill + `$redlatch run --grace 0.1 job bash script 2>stderr; echo $? >status`)
			if status := h.number("status"); status != 3 || (h.read("log") != "") != (rest != "") {
				t.Errorf("got the status %d and the log %q, want 3 and a complete step", status, h.read("log"))
			}
			want := fmt.Sprintf("(process %d) runs as another user, and continues without the lock\n", h.number("foreign"))
			if got := h.read("stderr"); !strings.HasSuffix(got, want) || strings.Contains(got, "were ended") {
				t.Errorf("got %q, want %q, and no ended process", got, want)
			}
			wantFree(t, h.server, "job")
		})
	}
}

// Any other process of another user might be a step of the work, and keeps the lock until it ends.
func TestStepOfAnotherUser(t *testing.T) {
	skipUnlessRoot(t)
	for name, script := range map[string]string{
		"in the script's group": foreign + "exit 3",
		"of a killed script":    "set -m; " + foreign + "kill -KILL $$",
		"after a SIGQUIT":       "set -m; " + foreign + "trap 'exit 0' QUIT; kill -QUIT $PPID; while :; do :; done",
		"after a SIGTERM":       "set -m; " + foreign + "trap 'exit 0' TERM; kill $PPID; while :; do :; done",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := newHost(t, map[string]string{"script": script})
			h.start(withoutKill + `$redlatch run --grace 0.01 job bash script 2>stderr; echo $? >status`)
			step := h.number("foreign")
			h.await("the script's end", func() bool { return h.running("bash script") == 0 })
			h.start(`$redlatch run -w 1 job true; echo $? >next`)
			if next := h.number("next"); next != 1 || h.read("status") != "" {
				t.Errorf("got the status %d of the next run, and %q, want a lock that is still held", next, h.read("stderr"))
			}
			syscall.Kill(step, syscall.SIGKILL)
			h.number("status")
			wantFree(t, h.server, "job")
		})
	}
}

// After --max-hold, a command that redlatch cannot kill loses the lock.
func TestMaxHoldOfAnotherUser(t *testing.T) {
	skipUnlessRoot(t)
	t.Parallel()
	h := newHost(t, map[string]string{"script": foreign + "wait"})
	h.start(withoutKill + `$redlatch run --max-hold 1 --expiry 2 --grace 0 job sh script 2>stderr; echo $? >status`)
	h.await("the script", func() bool { return h.read("foreign")+h.read("status") != "" })
	h.await("the expiry", func() bool { return !h.server.Exists("job") })
}
