package main

import (
	"fmt"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/alicebob/miniredis/v2/server"

	"github.com/redlatch/redlatch/cmd/redlatch/internal/job"
)

// runOnce runs the file script.
const runOnce = `$redlatch run --once 1h --grace 60 --expiry 200 job sh script 2>stderr; echo $? >status`

// stoppable is a script that exits with 0 at a signal. It writes its own ID and that of redlatch to files.
const stoppable = `trap 'exit 0' INT TERM HUP QUIT; echo $PPID >parent; echo $$ >pid; echo ready; while :; do sleep 0.01; done 2>/dev/null`

// wantStatus checks the end of runOnce: the lock is retained only for the status 0.
func (h *host) wantStatus(want int) {
	h.Helper()
	if h.number("status") != want || h.retained() != (want == 0) || h.server.Exists("job") != (want == 0) {
		h.Errorf("%s, want the status %d", h.summary(), want)
	}
}

func TestOnceRetainsOnlyASuccess(t *testing.T) {
	t.Parallel()
	for _, status := range []int{0, 3} {
		h := newHost(t, map[string]string{"script": fmt.Sprint("exit ", status)})
		h.start(runOnce)
		h.wantStatus(status)
		h.want("stderr", "")
	}
}

// The step after && runs only on the host that has done the work, so no standby replaces the backup by its empty output.
func TestOnceBeforeAnotherStep(t *testing.T) {
	t.Parallel()
	h := newHost(t, map[string]string{"dump": `touch began; until [ -e finish ]; do sleep 0.01; done; echo rows`})
	const line = `$redlatch run --once 1h job sh dump >tmp%d && mv tmp%[1]d backup; echo $? >status%[1]d`
	h.start(fmt.Sprintf(line, 1))
	h.awaitFile("began")
	h.start(fmt.Sprintf(line, 2))
	h.touch("finish")
	if worker, standby := h.number("status1"), h.number("status2"); worker != 0 || standby != 1 {
		t.Errorf("got the statuses %d and %d, want 0 and 1", worker, standby)
	}
	h.want("backup", "rows\n")
}

func TestOnceAfterASignal(t *testing.T) {
	t.Parallel()
	for _, s := range []syscall.Signal{syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP, syscall.SIGQUIT} {
		h := newHost(t, map[string]string{"script": stoppable})
		h.start(runOnce)
		syscall.Kill(h.number("parent"), s)
		h.wantStatus(statusLost)
		wantPassages(t, h.read("stderr"), "does not count as finished")
	}
}

// A shutdown signals each process itself, so the script can exit before redlatch handles its own signal.
func TestOnceAfterASignalToAllProcesses(t *testing.T) {
	t.Parallel()
	for range 5 { // redlatch finds the exit and the signal in either order
		h := newHost(t, map[string]string{"script": stoppable})
		h.start(runOnce)
		redlatch, script := h.number("parent"), h.number("pid")
		syscall.Kill(redlatch, syscall.SIGSTOP)
		h.await("the stop of redlatch", func() bool {
			stopped, _ := h.states("job sh script")
			return stopped > 0
		})
		syscall.Kill(script, syscall.SIGTERM)
		h.await("the end of the script", func() bool { return h.processes()[script] == "" })
		syscall.Kill(redlatch, syscall.SIGTERM)
		syscall.Kill(redlatch, syscall.SIGCONT)
		h.wantStatus(statusLost)
	}
}

// The terminal sends Ctrl-C only to the script.
func TestOnceAfterCtrlC(t *testing.T) {
	t.Parallel()
	for caller, prefix := range map[string]string{"a script": "trap : INT; ", "a prompt": "set -m; "} {
		t.Run(caller, func(t *testing.T) {
			h := newHost(t, map[string]string{"script": stoppable})
			s := h.terminal(prefix + runOnce)
			s.waitFor("ready")
			h.awaitWitnessIn(s.foreground())
			s.typeText(ctrlC)
			h.wantStatus(statusLost)
		})
	}
}

// awaitWitnessIn waits until the witness has entered a process group, which it does just after the command's start.
func (h *host) awaitWitnessIn(group int) {
	h.Helper()
	h.await("the witness", func() bool {
		for pid, line := range h.processes() {
			if id, _ := syscall.Getpgid(pid); id == group && strings.HasPrefix(line, job.WitnessName) {
				return true
			}
		}
		return false
	})
}

// The signal ends a background process of the script, which might have been writing the script's output.
func TestOnceWithASignalAfterTheSuccess(t *testing.T) {
	t.Parallel()
	h := newHost(t, map[string]string{"script": "(" + untilScriptEnds + "sleep 1; kill $PPID; exec sleep 600) &"})
	h.start(runOnce)
	h.wantStatus(statusLost)
}

// After the script's exit, a SIGHUP without a terminal reaches no process, so the job is complete.
func TestOnceWithAReloadAfterTheSuccess(t *testing.T) {
	t.Parallel()
	h := newHost(t, map[string]string{"script": "(until [ -s stderr ]; do sleep 0.01; done; kill -HUP $PPID; sleep 0.5) &"})
	h.start(`$redlatch run --once 1h --grace 0 job sh script 2>stderr; echo $? >status`)
	h.wantStatus(0)
}

// The outage begins just before the end of the job, and outlasts the time for which redlatch waits for an ordinary release.
func TestRetentionOutlastsAShortOutage(t *testing.T) {
	t.Parallel()
	for _, flag := range []string{"--once", "--min-hold"} {
		h := newHost(t, map[string]string{"script": "touch began; until [ -e finish ]; do sleep 0.01; done"})
		h.start(`$redlatch run ` + flag + ` 1h --expiry 600 job sh script 2>stderr; echo $? >status`)
		h.awaitFile("began")
		var refused atomic.Int64
		h.server.Server().SetPreHook(func(peer *server.Peer, _ string, _ ...string) bool {
			const outage = 16 // the repetitions of so many commands take several seconds
			if refused.Add(1) > outage {
				return false
			}
			peer.WriteError("LOADING the server is away")
			return true
		})
		h.touch("finish")
		h.wantStatus(0)
		h.want("stderr", "")
	}
}
