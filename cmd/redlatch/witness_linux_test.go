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

// awaitWatchedCommand waits until the command has begun, and a witness has joined it in the foreground. It returns the
// ID of that witness.
func (h *host) awaitWatchedCommand(s *terminalSession) (witness int) {
	h.Helper()
	h.awaitFile("began")
	h.await("a witness in the foreground", func() bool {
		for pid, line := range h.processes() {
			if group, _ := syscall.Getpgid(pid); line == "witness witness" && group == s.foreground() {
				witness = pid
				return true
			}
		}
		return false
	})
	return witness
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

// An interactive shell and timeout -s INT receive signals that are not meant for the caller.
func TestPrivateSignals(t *testing.T) {
	for name, test := range map[string]struct{ command, keys string }{
		"timeout": {`timeout --preserve-status -s INT 600 sh script`, "expire\n"},
		"a shell": {`env ENV=./profile sh -i`, "kill -TSTP 0; trap 'exit 3' INT; kill -INT 0\n"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h, s := startCaller(t, map[string]string{
				"caller":  `$lock ` + test.command + `; echo next $? >log`,
				"script":  `trap 'exit 3' INT; echo >began; read line; kill -ALRM $PPID; ` + idle,
				"profile": `echo >began`,
			})
			h.awaitFile("began")
			h.await("the first check", func() bool { return h.running("witness witness") == 0 })
			s.typeText(test.keys)
			h.awaitIdle()
			h.want("log", "next 3\n")
		})
	}
}

// A SIGSTOP pauses only the command. Ctrl-Z still suspends such a command together with redlatch and the caller.
func TestCommandThatIsPaused(t *testing.T) {
	h, s := startCaller(t, map[string]string{
		"caller": `$lock sh script; echo next $? >log`,
		"script": `(until grep -q stopped /proc/$$/status; do :; done; sleep 0.5; kill -CONT $$) &
			kill -STOP $$; wait; echo >began; kill -STOP $$`,
	})
	h.awaitWatchedCommand(s)
	h.await("the second pause", func() bool {
		stopped, _ := h.states("sh script")
		return stopped == 1
	})
	suspend("sh script", "fg")(h, s)
	h.awaitIdle()
	h.want("log", "next 0\n")
}

// A timeout that expires before the first check spares the caller too.
func TestShortTimeoutWithSIGINT(t *testing.T) {
	h, _ := startCaller(t, map[string]string{"caller": `$lock timeout -s INT 0.05 sleep 600; echo $? >status`})
	if status := h.number("status"); status != 124 {
		t.Errorf("got the status %d, want 124", status)
	}
}

// Work that the caller has started after the run receives Ctrl-C while the command still cleans up.
func TestCtrlCReachesLatePeer(t *testing.T) {
	h, s := startCaller(t, map[string]string{
		"caller": `trap : INT; mkfifo gate; env --default-signal=INT $lock sh script &
			read line <gate; $redlatch run other sh peer; echo $? >status; wait`,
		"script": `trap 'sh work; exit 3' INT; ` + idle,
		"peer":   `trap 'exit 3' INT; echo >works; ` + idle,
		"work":   sceneFiles["work"],
	})
	h.awaitWatchedCommand(s)
	h.start("echo >gate")
	h.awaitFile("works")
	s.typeText(ctrlC)
	if status := h.number("status"); status != 130 {
		t.Errorf("got the status %d of the peer, want 130", status)
	}
	h.touch("finish")
	h.awaitIdle()
	h.want("log", "finished\n")
}

// A caller that kills redlatch, as Python does after a timeout, has the terminal again, even after an earlier Ctrl-C.
func TestTerminalReturnsFromKilledRun(t *testing.T) {
	h, s := startCaller(t, map[string]string{
		"caller": `$lock sh script; exec sleep 500`,
		"script": `echo $PPID >pid; trap '' INT; sleep 600 & ` + idle,
	})
	first := h.awaitWatchedCommand(s)
	s.typeText(ctrlC)
	h.await("the next witness", func() bool { return h.awaitWatchedCommand(s) != first })
	syscall.Kill(h.number("pid"), syscall.SIGKILL)
	h.awaitForeground(s, "sleep 500")
	h.await("the end of the job", func() bool { return h.running("sleep 600") == 0 })
}

// A stopped witness does not delay the watchdog. Below an outer run, which adopts orphans, the system would not resume it.
func TestKilledRunWithStoppedWitness(t *testing.T) {
	h, s := startCaller(t, map[string]string{
		"caller": `$redlatch run outer -c '$lock sh script; sleep 500'`,
		"script": `echo $PPID >pid; sleep 600 & ` + idle,
	})
	syscall.Kill(h.awaitWatchedCommand(s), syscall.SIGSTOP)
	h.await("a step beside a stopped witness", func() bool {
		stopped, _ := h.states("witness")
		return stopped > 0 && h.running("sleep 600") == 1
	})
	syscall.Kill(h.number("pid"), syscall.SIGKILL)
	h.await("the end of the job", func() bool { return h.running("sleep 600") == 0 })
}

// If the terminal closes, the command receives one SIGHUP, although the shell signals redlatch before it exits. A busy machine
// can delay that exit for too long, so the test tries again.
func TestHangUpArrivesOnce(t *testing.T) {
	var got string
	for try := 0; try < 10 && got != "signal\n"; try++ {
		h := newHost(t, map[string]string{"script": `echo $PPID >pid; trap 'echo signal >>log' HUP; echo >began
			until [ -s log ]; do sleep 0.01; done; sleep 0.5`})
		s := h.terminal(`trap 'kill -HUP $(<pid); sleep 0.05; exit' HUP; ` + patient + "sh script <&0 2>stderr & wait")
		h.awaitWatchedCommand(s)
		s.terminal.Close()
		h.await("the end of all processes", func() bool { return len(h.processes()) == 0 })
		got = h.read("log")
	}
	if got != "signal\n" {
		t.Errorf("got %q, want one signal", got)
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
			// A step in the background ignores SIGINT. The timeout of the GNU coreutils undoes that, but that of uutils does not.
			script: `trap 'timeout 600 sleep 0.5; echo cleaned $? >>log; wait; exit 3' INT
				(trap - INT; exec timeout 600 sh -c 'trap "exit" INT; sh ready; sleep 10; echo unreached >>log') & wait`,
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
