package main

import (
	"testing"

	"github.com/creack/pty"
)

// This file tests runs that share the terminal with other processes.

// sceneFiles are the programs of the scenes.
var sceneFiles = map[string]string{
	"work":   `echo >>began; until [ -e finish ]; do sleep 0.01; done; echo finished >>log`,
	"deploy": `trap 'exit 1' INT; echo "host $1" >>log; echo >>began; while :; do sleep 0.01; done`,
	"tidy":   `trap 'until [ -e finish ]; do sleep 0.01; done; stty sane </dev/tty; echo tidied >>log' EXIT; sh deploy $1`,
	"ask":    `echo asks >/dev/tty; read -r word </dev/tty; echo "$word" >>log`,
	"pager":  `until [ -e began ]; do sleep 0.01; done; stty sane </dev/tty; sh ask; touch finish; cat`,
	"words":  `sh secret`,
	"secret": `stty -echo; sh ask; stty echo`,
	"editor": `old=$(stty -g); stty raw; echo asks; head -c 5 | tr '\r' '\n' >>log; stty "$old"`,
}

// A scene is a command line in an interactive shell. Its log is the same with flock(1) and with redlatch.
type scene struct {
	name string
	line string   // $lock runs a command under the lock
	user []action // what the user does meanwhile
	log  string
}

// An action is a step of a user at a terminal.
type action func(h *host, s *terminalSession)

func answer(_ *host, s *terminalSession) {
	s.waitFor("asks")
	s.typeText("word\n")
}

func begin(h *host, _ *terminalSession)  { h.awaitFile("began") }
func finish(h *host, _ *terminalSession) { h.touch("finish") }

func press(key string) action {
	return func(h *host, s *terminalSession) {
		h.awaitWitnesses()
		s.typeText(key)
	}
}

// suspend presses Ctrl-Z, checks that the given program stops, and types the shell's command to resume it.
func suspend(program, resume string) action {
	return func(h *host, s *terminalSession) {
		s.typeText(ctrlZ)
		s.waitFor("Stopped")
		h.await("a stopped "+program, func() bool {
			stopped, others := h.states(program)
			return stopped >= 2 && others == 0 // the program and its wrapper
		})
		s.typeText(resume + "\n")
		h.await("a resumed "+program, func() bool {
			stopped, _ := h.states(program)
			return stopped == 0
		})
	}
}

func awaitPrompt(_ *host, s *terminalSession) { s.waitFor("asks") }

var scenes = []scene{
	{"a pager of stderr", `$lock sh work 2>&1 >/dev/null | sh pager`, []action{answer}, "word\nfinished\n"},
	{"a pager in a script", `sh -c '$lock sh work | sh pager'`, []action{answer}, "word\nfinished\n"},
	{"a pager of a job below timeout", `sh -c '$lock timeout 600 sh work | sh pager'`, []action{answer}, "word\nfinished\n"},
	{"a prompt after a prompt", `$lock sh -c 'sh secret; sh work' | { until [ -e began ]; do sleep 0.01; done; sh ask; touch finish; }`, []action{answer, answer}, "word\nword\nfinished\n"},
	{"a prompt beside a background run", `bash -c '$lock sh work & sh pager </dev/null; wait'`, []action{answer}, "word\nfinished\n"},
	{"a prompt after a run", `sh -c '$lock sh ask; sh ask'`, []action{answer, answer}, "word\nword\n"},

	{"Ctrl-C beside a background run", `bash -c '$lock sh work & wait; echo unreached >>log'`, []action{begin, press(ctrlC), finish}, "finished\n"},
	{"Ctrl-C below xargs", `seq 2 | xargs -n 1 $lock sh deploy`, []action{begin, press(ctrlC)}, "host 1\n"},
	{"Ctrl-C at a prompt in a loop", `bash -c 'for i in 1 2; do $lock sh ask; echo unreached >>log; done'`, []action{awaitPrompt, press(ctrlC)}, ""},
	{"a trap that uses the terminal", `echo 1 | xargs $lock bash tidy`, []action{begin, press(ctrlC), finish}, "host 1\ntidied\n"},
	{
		"a trap that uses the terminal after its caller has ended",
		`echo 1 | xargs $lock bash tidy | cat`,
		[]action{begin, press(ctrlC), awaitShell, finish}, "host 1\ntidied\n",
	},

	{"a password in a command substitution", `sh -c 'trap "" TSTP TTIN TTOU; x=$($lock sh secret)'`, []action{answer}, "word\n"},
	{"a password below timeout", `sh -c '$lock timeout --foreground 600 sh secret; true'`, []action{answer}, "word\n"},
	{"a password below timeout before a pipe", `sh -c '$lock timeout --foreground 600 sh secret | cat'`, []action{answer}, "word\n"},
	{"a password below blocked signals", `sh -c '$lock env --block-signal=TTIN,TTOU xargs -a words env --default-signal; true'`, []action{answer}, "word\n"},
	{"a password below blocked signals before a pipe", `sh -c '$lock env --block-signal=TTIN,TTOU xargs -a words env --default-signal | cat'`, []action{answer}, "word\n"},
	{"an editor", `$lock sh editor`, []action{answer}, "word\n"},
	{"an editor in a script", `sh -c '$lock sh editor; true'`, []action{answer}, "word\n"},
	{"an editor in a script before a pipe", `sh -c '$lock sh editor | cat'`, []action{answer}, "word\n"},

	// Dash can miss Ctrl-Z while it starts a process, so this job uses bash.
	{"Ctrl-Z and bg", `sh -c '$lock bash work; true'`, []action{begin, suspend("sh work", "bg"), finish}, "finished\n"},
	{"Ctrl-Z and bg before a pipe", `sh -c '$lock bash work | cat'`, []action{begin, suspend("sh work", "bg"), finish}, "finished\n"},
	{"Ctrl-Z at a prompt in a script", `sh -c '$lock sh ask; true'`, []action{awaitPrompt, suspend("sh ask", "fg"), press("word\n")}, "word\n"},
	{"Ctrl-Z at a prompt in a script before a pipe", `sh -c '$lock sh ask | cat'`, []action{awaitPrompt, suspend("sh ask", "fg"), press("word\n")}, "word\n"},
}

// awaitShell waits until the interactive shell has the terminal.
func awaitShell(h *host, s *terminalSession) { h.awaitForeground(s, "bash --norc -i") }

func TestScenesBesideFlock(t *testing.T) {
	for _, scene := range scenes {
		for name, locks := range map[string]string{
			"flock":    `lock="flock lock"`,
			"redlatch": `lock="` + patient + `"`,
		} {
			t.Run(scene.name+" with "+name, func(t *testing.T) {
				t.Parallel()
				h := newHost(t, sceneFiles)
				s := h.shell(locks)
				s.typeText(scene.line + "\n")
				for _, act := range scene.user {
					act(h, s)
				}
				h.awaitIdle()
				h.want("log", scene.log)
				wantFree(t, h.server, "job")
			})
		}
	}
}

// shell starts an interactive shell with the given variables.
func (h *host) shell(variables string) *terminalSession {
	h.Helper()
	s := h.terminal("export HISTFILE= " + variables + "; exec bash --norc -i")
	s.waitFor(`[$#] $`)
	return s
}

// awaitIdle waits until only the interactive shell is left.
func (h *host) awaitIdle() {
	h.Helper()
	h.await("the end of the command line", func() bool { return len(h.processes()) == 1 })
}

// withAndWithoutTerminal runs a test twice. A script appends pipe to its run, so that the command begins once with the
// terminal, and once in the background.
func withAndWithoutTerminal(t *testing.T, test func(t *testing.T, pipe string)) {
	t.Run("with the terminal", func(t *testing.T) { test(t, "") })
	t.Run("beside the terminal", func(t *testing.T) { test(t, " | cat") })
}

// A command that handles Ctrl-C and succeeds keeps its status, and the calling script continues.
func TestTerminalInterruptThatIsHandled(t *testing.T) {
	h := newHost(t, map[string]string{"script": `trap 'exit 0' INT; echo ready; while :; do sleep 0.01; done`})
	s := h.terminal(patient + `sh script; echo $? >status`)
	s.waitFor("ready")
	s.typeText(ctrlC)
	if status := h.number("status"); status != 0 {
		t.Errorf("got the status %d, want 0", status)
	}
}

// Ctrl-C ends the calling script while redlatch waits for the lock.
func TestTerminalInterruptOfWaitingScript(t *testing.T) {
	h := newHost(t, nil)
	h.server.Set("job", "old")
	s := h.terminal(patient + "true; echo unreached >log")
	s.waitFor("waiting for job")
	s.typeText(ctrlC)
	s.wantExit("signal: interrupt")
	h.want("log", "")
}

// Without a shell that could resume the script, Ctrl-Z only pauses the command.
func TestTerminalSuspendWithoutShell(t *testing.T) {
	withAndWithoutTerminal(t, func(t *testing.T, pipe string) {
		h := newHost(t, map[string]string{"script": `trap 'touch resumed' CONT; echo ready; until [ -e resumed ]; do :; done`})
		s := h.terminal(patient + "sh script" + pipe + "; exit 3")
		s.waitFor("ready")
		s.typeText(ctrlZ)
		s.wantExit("exit status 3")
	})
}

// If Ctrl-Z does not stop the command, redlatch keeps running, and releases the lock while the calling script is stopped.
func TestTerminalSuspendThatIsIgnored(t *testing.T) {
	withAndWithoutTerminal(t, func(t *testing.T, pipe string) {
		h := newHost(t, map[string]string{"script": `trap 'over=yes' TSTP; echo ready; until [ $over ] && [ -e finish ]; do :; done`})
		s := h.shell("")
		s.typeText(`sh -c '` + patient + `sh script` + pipe + `; true'` + "\n")
		s.waitFor("ready")
		h.awaitWitnesses()
		s.typeText(ctrlZ)
		s.waitFor("Stopped")
		h.touch("finish")
		h.await("the release", func() bool { return !h.server.Exists("job") })
	})
}

// If Ctrl-Z does not stop the command, the rest of its pipeline continues too, because the shell keeps waiting.
func TestTerminalSuspendOfPipelineThatIsIgnored(t *testing.T) {
	h := newHost(t, map[string]string{"script": `trap 'over=yes' TSTP; echo ready; until [ $over ]; do :; done; exec seq 100000`})
	s := h.shell("")
	s.typeText(patient + "sh script | { head -n 1; exec tail -n 1; }\n")
	s.waitFor("ready")
	s.typeText(ctrlZ)
	s.waitFor("100000")
}

// If Ctrl-Z stops only a child of the command, fg resumes that child.
func TestTerminalSuspendOfChild(t *testing.T) {
	withAndWithoutTerminal(t, func(t *testing.T, pipe string) {
		h := newHost(t, map[string]string{"script": "trap : TSTP; bash work", "work": sceneFiles["work"]})
		s := h.shell("")
		s.typeText(`sh -c '` + patient + `sh script` + pipe + `; true'` + "\n")
		h.awaitFile("began")
		h.awaitWitnesses()
		s.typeText(ctrlZ)
		s.waitFor("Stopped")
		h.await("a stopped child", func() bool {
			stopped, _ := h.states("bash work")
			return stopped > 0
		})
		s.typeText("fg\n")
		h.touch("finish")
		h.awaitIdle()
		h.want("log", "finished\n")
	})
}

// A run ends although its command reads from the terminal after the shell that could resume it has exited.
func TestTerminalOfDisownedRun(t *testing.T) {
	for pipeline, log := range map[string]string{"": "finished\n\n", "| cat": "finished\n"} {
		h := newHost(t, sceneFiles)
		s := h.shell("")
		s.typeText(`bash -c 'set -m; ` + patient + `sh -c "sh work; sh ask" ` + pipeline + ` &'; touch finish` + "\n")
		h.awaitFile("began")
		h.awaitIdle()
		h.want("log", log)
	}
}

// A command learns the new size of the window, even if it does not have the terminal.
func TestTerminalResize(t *testing.T) {
	withAndWithoutTerminal(t, func(t *testing.T, pipe string) {
		h := newHost(t, map[string]string{"script": `trap 'exit 3' WINCH; echo ready; while :; do sleep 0.01; done`})
		s := h.terminal(patient + "sh script" + pipe + "; exit ${PIPESTATUS[0]}")
		s.waitFor("ready")
		if err := pty.Setsize(s.terminal, &pty.Winsize{Rows: 30, Cols: 100}); err != nil {
			t.Fatal(err)
		}
		s.wantExit("exit status 3")
	})
}

// A process that handles SIGTTOU, as sudo does, can stop itself after redlatch has continued the command. Redlatch looks for
// such a process only for a few seconds, so the test tries again if a busy machine has delayed the stop.
func TestTerminalForProcessThatStopsLate(t *testing.T) {
	const prompt = `trap : TTOU; trap 'continued=yes' CONT; kill -TTOU 0
		until [ $continued ]; do :; done; trap - TTOU; kill -TTOU $$; echo resumed`
	for range 3 {
		h := newHost(t, map[string]string{"prompt": prompt})
		s := h.shell("")
		s.typeText(patient + `sh -c 'bash prompt; true' | cat` + "\n")
		if s.matchWithin(testTimeout, "resumed") {
			return
		}
	}
	t.Error("the process stays stopped")
}

// Just after a prompt, Ctrl-Z stops a child for good, even if the command itself is slow to stop. Meanwhile, the child
// looks like a process that has stopped late.
func TestCtrlZJustAfterPrompt(t *testing.T) {
	t.Parallel()
	h := newHost(t, map[string]string{
		"script": `read -r; trap 'sleep 4; trap - TSTP; kill -TSTP $$' TSTP; bash child & while :; do wait; done`,
		"child":  `trap 'sleep 600 &' CONT; sleep 600 & echo >began; while :; do wait; done`,
	})
	s := h.shell("")
	s.typeText(patient + "bash script | cat\nword\n")
	h.awaitFile("began")
	s.typeText(ctrlZ)
	for _, line := range []string{"bash script", "bash child", "sleep 600"} {
		h.await("the stop of "+line, func() bool {
			_, awake := h.states(line)
			return awake == 0
		})
	}
	if got := h.running("bash child"); got == 0 {
		t.Error("the child has ended, want it stopped")
	}
}

// A pager receives Ctrl-Z only once, even if an earlier step has stopped late. A second signal would stop the pager
// again after fg.
func TestCtrlZAfterLateStop(t *testing.T) {
	t.Parallel()
	h := newHost(t, map[string]string{
		"script": `read -r; sh -c 'kill -STOP $$' & sleep 1; kill -KILL $!; wait
			trap 'until [ -s log ]; do sleep 0.01; done; trap - TSTP; kill -TSTP $$' TSTP; bash pager & while :; do wait; done`,
		"pager": `trap 'echo stop >>log' TSTP; echo >began; until [ -e finish ]; do :; done; echo >over`,
	})
	s := h.shell("")
	s.typeText(patient + "bash script | cat\nword\n")
	h.awaitFile("began")
	s.typeText(ctrlZ)
	s.waitFor("Stopped")
	h.touch("finish")
	h.awaitFile("over")
	h.want("log", "stop\n")
}

// Only the terminal can interrupt a process of another user, so its command receives the terminal.
func TestTerminalInterruptOfAnotherUser(t *testing.T) {
	skipUnlessRoot(t)
	withAndWithoutTerminal(t, func(t *testing.T, pipe string) {
		h := newHost(t, nil)
		s := h.terminal(withoutKill + patient + "setpriv --reuid 65534 sleep 600" + pipe + "; echo unreached >log")
		h.awaitForeground(s, "sleep 600")
		s.typeText(ctrlC)
		s.wantExit("signal: interrupt")
		h.want("log", "")
	})
}
