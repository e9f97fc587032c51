package main

import (
	"fmt"
	"syscall"
	"testing"
)

// This file tests a command that has the terminal below a caller that waits.

const (
	idle = `echo >began; while :; do sleep 0.01; done`

	// place logs where the script is at its first instruction. Fields 5 and 8 are its group and the one in the foreground.
	place = `set -- $(cat /proc/$$/stat); if [ $5 = $8 ]; then echo foreground; else echo background; fi >>log`
)

// startCaller types a command line that runs the file "caller" with sh. In the files, $lock runs a command under the lock.
func startCaller(t *testing.T, files map[string]string) (*host, *terminalSession) {
	t.Helper()
	h := newHost(t, files)
	s := h.shell(`lock="` + patient + `"`)
	s.typeText("sh caller\n")
	return h, s
}

// awaitWatchedCommand waits until the command has begun, and a witness has joined it in the foreground.
func (h *host) awaitWatchedCommand(s *terminalSession) {
	h.Helper()
	h.awaitFile("began")
	h.await("a witness in the foreground", func() bool {
		for pid, line := range h.processes() {
			if group, _ := syscall.Getpgid(pid); line == "witness witness" && group == s.foreground() {
				return true
			}
		}
		return false
	})
}

func TestPlaceAtStart(t *testing.T) {
	for name, test := range map[string]struct{ caller, want string }{
		"a command substitution":        {`x=$($lock sh place)`, "foreground"},
		"a here-document":               {"$lock sh place <<END\ntext\nEND", "foreground"},
		"a script that ignores Ctrl-C":  {`trap '' INT; $lock sh place`, "foreground"},
		"a command without #!":          {`$lock ./place`, "foreground"},
		"the caller of a missing file":  {`$lock ./missing; sh place`, "foreground"},
		"a run in the background":       {`$lock sh place & wait`, "background"},
		"a run beside another program":  {`sleep 600 & $lock sh place`, "background"},
		"the caller of a finished run":  {`$lock true; sh place`, "foreground"},
		"a run after another's failure": {`$lock ./missing; $lock sh place`, "foreground"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h, _ := startCaller(t, map[string]string{"caller": test.caller + "\ntouch over", "place": place})
			h.awaitFile("over")
			h.want("log", test.want+"\n")
		})
	}
}

// As with flock(1), Ctrl-C ends a script of sh even if the command shuts down successfully.
func TestCtrlCBeforeSuccess(t *testing.T) {
	h, s := startCaller(t, map[string]string{
		"caller": `trap 'echo interrupted $? >>log; exit' INT; $lock sh script; echo unreached >>log`,
		"script": `trap 'exit 0' INT; ` + idle,
	})
	h.awaitWatchedCommand(s)
	s.typeText(ctrlC)
	h.awaitIdle()
	h.want("log", "interrupted 0\n")
}

// A signal that does not come from the terminal spares the caller.
func TestSignalOfAnotherSender(t *testing.T) {
	for name, test := range map[string]struct {
		command string
		status  int
	}{
		"SIGINT for redlatch":         {`sh script 'kill -INT $PPID'`, 130},
		"handled SIGINT for redlatch": {`sh script 'trap "exit 3" INT; kill -INT $PPID'`, 3},
		"SIGHUP for redlatch":         {`sh script 'kill -HUP $PPID'`, 129},
		"SIGHUP for the group":        {`sh script 'kill -HUP 0'`, 129},
		"SIGINT of timeout":           {`timeout -s INT 600 sh script 'kill -ALRM $PPID'`, 124},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h, s := startCaller(t, map[string]string{
				"caller": `$lock ` + test.command + `; echo $? >status`,
				"script": sceneFiles["work"] + `; eval "$1"; ` + idle,
			})
			h.awaitWatchedCommand(s)
			h.touch("finish")
			if status := h.number("status"); status != test.status {
				t.Errorf("got the status %d, want %d", status, test.status)
			}
		})
	}
}

// A closed terminal signals only the leader of the session and the foreground. It must also end the scripts between them.
func TestHangUpEndsCaller(t *testing.T) {
	h := newHost(t, map[string]string{"caller": patient + `sh script; echo unreached >log`, "script": idle})
	s := h.terminal("sh caller; true")
	h.awaitWatchedCommand(s)
	s.terminal.Close()
	h.await("the end of all processes", func() bool { return len(h.processes()) == 0 })
	h.want("log", "")
	wantFree(t, h.server, "job")
}

// Redlatch learns about the command at regular checks, which a test cannot see. So the command waits before it is ready, and
// the test repeats with a longer pause if a busy machine has delayed the checks.
func TestKeysAfterChecks(t *testing.T) {
	for name, test := range map[string]struct{ script, keys, want string }{
		"Ctrl-C ends a step below timeout, but not the cleanup": {
			script: `trap 'timeout 600 sleep 0.5; echo cleaned $? >>log; wait; exit 3' INT
				timeout 600 sh -c 'trap "exit" INT; sh ready; sleep 10; echo unreached >>log' & wait`,
			keys: ctrlC,
			want: "cleaned 0\n",
		},
		"an interactive program keeps its keys": {
			script: `trap '' INT TSTP; stty -icanon; sh ready; read line; sleep 0.6; sh place; stty icanon`,
			keys:   ctrlZ + ctrlC + "\n",
			want:   "foreground\nnext 0\n",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var got string
			for pause := 1; pause < 10 && got != test.want; pause *= 3 {
				h, s := startCaller(t, map[string]string{
					"caller": `$lock bash script; echo next $? >>log`,
					"script": test.script,
					"ready":  fmt.Sprintf("sleep %d; echo >began", pause),
					"place":  place,
				})
				h.awaitWatchedCommand(s)
				s.typeText(test.keys)
				h.awaitForeground(s, "bash --norc -i")
				got = h.read("log")
			}
			if got != test.want {
				t.Errorf("got %q, want %q", got, test.want)
			}
		})
	}
}
