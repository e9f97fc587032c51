package main

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
)

// scattered starts its steps in all ways that lead out of the script's process group, or its session.
const scattered = `#!/usr/bin/env bash
echo $PPID >pid
setsid ./step &
setsid -f ./step
timeout 600 ./step &
(env -i PATH="$PATH" timeout 600 ./step &)
sh -c 'timeout 600 sh -c "timeout 600 ./step; true"; true' &
timeout 600 bash -c 'ulimit -Sx hard; timeout 600 ./step; true' &
$redlatch run inner sh -c 'timeout 600 ./step; true' &
set -m
./step &
(./step &) &
wait
`

// scatteredSteps is the number of lines that the script scattered writes to the file "ready".
const scatteredSteps = 9

// However a run ends, it ends all processes of its command, and no others.
func TestAllProcessesEnd(t *testing.T) {
	signal := func(s syscall.Signal) func(*host) {
		return func(h *host) { syscall.Kill(h.number("pid"), s) }
	}
	const short = "--expiry 4 --grace 0.1"
	for ending, test := range map[string]struct {
		flags, trap string
		end         func(*host)
		status      int // 0 if redlatch cannot act, so that the watchdog must end the steps
	}{
		"SIGTERM":  {"", "", signal(syscall.SIGTERM), 143},
		"SIGKILL":  {"", "trap '' TERM HUP", signal(syscall.SIGKILL), 0},
		"SIGSTOP":  {short, "trap '' TERM HUP", signal(syscall.SIGSTOP), 0},
		"break":    {short, "trap '' TERM", func(h *host) { h.server.Del("job") }, statusLost},
		"max-hold": {"--max-hold 1 --grace 0.1", "trap '' TERM", func(*host) {}, statusMaxHold},
	} {
		for place, launch := range launchers {
			t.Run(ending+" "+place, func(t *testing.T) {
				t.Parallel()
				h := newHost(t, map[string]string{"script": scattered, "step": "#!/bin/sh\n" + test.trap + "\necho >>ready; exec sleep 600"})
				launch(h, `timeout 700 sleep 701 & sleep 701 &
					(timeout 700 sleep 701 & setsid sleep 701 & exec $redlatch run `+test.flags+` job ./script 2>stderr); echo $? >status; wait`)
				h.await("the steps", func() bool { return h.read("ready") == strings.Repeat("\n", scatteredSteps) || h.read("status") != "" })
				complete := h.read("status") == "" // on a busy machine, a short lock can end before the script has started
				if complete {
					test.end(h)
				} else if status := h.number("status"); status != statusLost && status != statusMaxHold {
					t.Fatalf("the run has ended early with the status %d: %s", status, h.read("stderr"))
				}
				if test.status == 0 {
					h.await("the end of the steps", func() bool { return h.steps() == 0 })
				} else if status := h.number("status"); status != test.status || h.steps() > 0 {
					t.Errorf("got the status %d and the processes %v, want %d and no step", status, h.processes(), test.status)
				}
				h.await("the other processes", func() bool { return h.running("sleep 701") == 4 })
			})
		}
	}
}

// steps returns the number of processes that are a step, or are about to start one.
func (h *host) steps() (n int) {
	for _, line := range h.processes() {
		if line == "sleep 600" || strings.Contains(line, "./step") {
			n++
		}
	}
	return n
}

// worker has the process $target signalled, and logs each signal that it receives. Its draining outlasts --grace. In the
// end, it logs whether the lock is still held.
const worker = `#!/usr/bin/env bash
sleep 600 &
trap 'echo signal >>log' TERM
kill $target
wait
for _ in 1 2 3 4 5 6; do sleep 0.05; done
$redlatch run -n job true || echo held >>log
`

// A worker that a script starts without exec receives one SIGTERM, and drains under the lock.
func TestOneSIGTERMStaysOne(t *testing.T) {
	const asFirst = "unshare --map-root-user --pid --fork --mount-proc"
	places := maps.Clone(launchers)
	places["as process 1"] = func(h *host, line string) {
		if out, err := exec.Command("sh", "-c", asFirst+" true").CombinedOutput(); err != nil {
			h.Skipf("this user cannot create a namespace: %s", out)
		}
		h.start(asFirst + " " + line)
	}
	for name, test := range map[string]struct {
		script string
		status int
	}{
		"without exec":       {"./worker; true", 143},
		"in another group":   {"set -m; ./worker & wait", 143},
		"in a nested run":    {"$redlatch run inner ./worker; true", 143},
		"below a supervisor": {`trap 'sleep 0.1; kill -- -$!; wait' TERM; set -m; ./worker & set +m; wait; true`, 0},
		"after a clean exit": {"trap 'exit 0' TERM; ./worker & wait", 0},
	} {
		for place, launch := range places {
			t.Run(name+" "+place, func(t *testing.T) {
				t.Parallel()
				h := newHost(t, map[string]string{"script": "export target=$PPID; " + test.script, "worker": worker})
				launch(h, `$redlatch run --grace 0.01 job bash script 2>stderr; echo $? >status`)
				if status := h.number("status"); status != test.status {
					t.Errorf("got the status %d, want %d", status, test.status)
				}
				h.want("log", "signal\nheld\n")
				h.want("stderr", "")
				wantFree(t, h.server, "job")
			})
		}
	}
}

// A SIGTERM that arrives after the script has exited also lets a worker drain beyond --grace.
func TestSIGTERMAfterTheScript(t *testing.T) {
	t.Parallel()
	const script = `export target=$PPID; (until [ -s stderr ]; do sleep 0.01; done; exec ./worker) &`
	h := newHost(t, map[string]string{"script": script, "worker": worker})
	h.start(`$redlatch run --grace 0.01 job sh script 2>stderr; echo $? >status`)
	if got := h.summary(); h.read("log")+h.read("status") != "signal\nheld\n143\n" {
		t.Errorf("%s, want one signal, a held lock and the status 143", got)
	}
	h.wantMatch("stderr", keeps)
}

// A forwarded SIGTERM ends these scripts, although their steps are hard to reach.
func TestSIGTERMReachesEachStep(t *testing.T) {
	for name, script := range map[string]string{
		"a trap that waits for timeout": `trap 'exit 143' TERM; timeout 600 sh -c "kill $PPID; exec sleep 600"`,
		"a parent that exits late":      `trap 'sleep 0.1; exit 143' TERM; set -m; sh -c "kill $PPID; exec sleep 600" & wait`,
		"a stopped step": `sleep 600 & until grep -q sleep /proc/$!/comm; do :; done; kill -STOP $!
			until grep -q stopped /proc/$!/status; do :; done; kill $PPID; wait`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := newHost(t, map[string]string{"script": script})
			h.start(`$redlatch run job bash script 2>stderr; echo $? >status`)
			if status := h.number("status"); status != 143 || h.steps() > 0 {
				t.Errorf("got the status %d and the processes %v, want 143 and no step", status, h.processes())
			}
		})
	}
}

// A cleanup that a SIGTERM has started receives no signal within --grace, even if it has a process group and outlives its parent.
func TestCleanupAfterSIGTERM(t *testing.T) {
	const cleanup = "#!/bin/sh\nsleep 0.3; $redlatch run -n job true || echo held >log"
	for name, trap := range map[string]string{
		"timeout in the background":  `timeout 600 ./cleanup &`,
		"substitution below timeout": `timeout 600 bash -c "true > >(./cleanup)";`,
		"job control":                `set -m; ./cleanup &`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			script := "trap '" + trap + " exit 0' TERM; kill $PPID; while :; do :; done"
			h := newHost(t, map[string]string{"script": script, "cleanup": cleanup})
			h.start(patient + `bash script 2>stderr; echo $? >status`)
			if status := h.number("status"); status != 0 {
				t.Errorf("got the status %d, want 0", status)
			}
			h.want("log", "held\n")
			h.want("stderr", "")
		})
	}
}

// If the command is another run, a SIGKILL ends both runs at once. The outer watchdog cannot recognize the inner command,
// so it must spare the inner watchdog. The test stops the latter until the former has finished.
func TestKilledAroundANestedRun(t *testing.T) {
	t.Parallel()
	h := newHost(t, map[string]string{"script": "sleep 600 & echo $PPID >inner; wait"})
	h.start(`$redlatch run job $redlatch run inner sh script & echo $! >outer; wait`)
	outer, inner := h.number("outer"), h.number("inner")
	watchdog := 0
	for pid, line := range h.processes() {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
		if line == "watchdog watchdog" && strings.Contains(string(status), fmt.Sprintf("PPid:\t%d\n", inner)) {
			watchdog = pid
		}
	}
	if watchdog == 0 {
		t.Fatalf("got the processes %v, want an inner watchdog", h.processes())
	}
	syscall.Kill(watchdog, syscall.SIGSTOP)
	syscall.Kill(outer, syscall.SIGKILL)
	h.await("the end of the outer watchdog", func() bool { return h.running("watchdog watchdog") <= 1 })
	syscall.Kill(watchdog, syscall.SIGCONT)
	h.await("the end of all processes", func() bool { return len(h.processes()) == 0 })
}

// Redlatch waits for a draining worker only while it holds the lock.
func TestDrainingEndsWithTheLock(t *testing.T) {
	t.Parallel()
	h := newHost(t, map[string]string{"script": `(trap '' TERM; kill $PPID; echo 1 >ready; exec sleep 600); true`})
	h.start(`$redlatch run --expiry 4 --grace 0.1 job bash script 2>stderr; echo $? >status`)
	h.await("the worker", func() bool { return h.read("ready")+h.read("status") != "" })
	h.server.Del("job")
	if status := h.number("status"); status != statusLost || h.steps() > 0 {
		t.Errorf("got the status %d and the processes %v, want %d and no step", status, h.processes(), statusLost)
	}
}

// Redlatch forwards a SIGTERM that is not a mere copy of the last one.
func TestLaterSIGTERM(t *testing.T) {
	t.Parallel()
	const script = `trap 'trap "exit 3" TERM; sleep 0.5; kill $PPID' TERM; kill $PPID; while :; do :; done`
	h := newHost(t, map[string]string{"script": script})
	h.start(patient + `sh script 2>stderr; echo $? >status`)
	if status := h.number("status"); status != 3 {
		t.Errorf("got the status %d, want 3", status)
	}
}

// SIGUSR1 and SIGUSR2 reach the command's own process, and spare its children.
func TestUserSignals(t *testing.T) {
	t.Parallel()
	const script = `sleep 600 & trap 'echo one >>log; kill -USR2 $PPID' USR1; trap 'echo two >>log; over=yes' USR2
		kill -USR1 $PPID; until [ $over ]; do :; done; kill -KILL $!; wait $!`
	h := newHost(t, map[string]string{"script": script})
	h.start(patient + `sh script 2>stderr; echo $? >status`)
	if status := h.number("status"); status != 128+int(syscall.SIGKILL) {
		t.Errorf("got the status %d, want that of a child that has lived until its SIGKILL", status)
	}
	h.want("log", "one\ntwo\n")
}

// Without a terminal, SIGHUP asks a daemon to reload. Its workers continue, even after the daemon has exited.
func TestReload(t *testing.T) {
	t.Parallel()
	const script = `echo $PPID >pid; sh worker & trap 'echo reloaded >>log; over=yes' HUP
		until [ -e ready ]; do sleep 0.01; done; kill -HUP $PPID; until [ $over ]; do :; done`
	const worker = `touch ready; until [ -e finish ]; do sleep 0.01; done; echo finished >>log`
	h := newHost(t, map[string]string{"script": script, "worker": worker})
	h.start(`$redlatch run --grace 0.01 job sh script 2>stderr; echo $? >status`)
	h.wantLockKept()
	syscall.Kill(h.number("pid"), syscall.SIGHUP)
	h.wantLockKept()
	h.touch("finish")
	if got := h.summary(); h.read("log")+h.read("status") != "reloaded\nfinished\n0\n" {
		t.Error(got)
	}
}
