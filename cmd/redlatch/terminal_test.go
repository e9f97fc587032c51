//go:build unix

package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"sync"

	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
	"github.com/creack/pty"
	"golang.org/x/sys/unix"

	"github.com/redlatch/redlatch/internal/owner"
)

// A terminalSession is a command that runs in a new terminal. The test types text and reads the output.
type terminalSession struct {
	*testing.T
	terminal *os.File
	cmd      *exec.Cmd
	ended    chan struct{}
	updated  chan struct{} // receives a value when there is new output

	mu     sync.Mutex
	output string // the output after the last match; guarded by mu
}

// startTerminal starts a command in a new terminal. The command is ended when the test ends.
func startTerminal(t *testing.T, server *miniredis.Miniredis, name string, args ...string) *terminalSession {
	t.Helper()
	cmd := exec.Command(name, args...)
	cmd.Env = append(os.Environ(), "REDLATCH_REDIS="+server.Addr(), "redlatch="+os.Args[0], "PS1=$ ")
	defer enableInterrupts()()
	terminal, err := pty.StartWithSize(cmd, &pty.Winsize{Rows: 25, Cols: 200})
	if err != nil {
		t.Fatal(err)
	}
	terminal = closable(t, terminal)
	s := &terminalSession{T: t, terminal: terminal, cmd: cmd, ended: make(chan struct{}), updated: make(chan struct{}, 1)}
	go func() {
		defer close(s.ended)
		buffer := make([]byte, 4096)
		for {
			n, err := terminal.Read(buffer)
			s.mu.Lock()
			s.output += string(buffer[:n])
			s.mu.Unlock()
			select {
			case s.updated <- struct{}{}:
			default:
			}
			if err != nil { // for example because all processes of the terminal have ended
				return
			}
		}
	}()
	t.Cleanup(func() {
		terminal.Close() // sends SIGHUP to all processes of the terminal, like closing a terminal window
		defer time.AfterFunc(testTimeout, func() { cmd.Process.Kill() }).Stop()
		cmd.Wait()
		<-s.ended
	})
	return s
}

// closable returns a copy of the terminal and closes the original. If the copy is closed while a Read waits for input,
// the Read returns. With the original, the Read would continue to wait.
func closable(t *testing.T, terminal *os.File) *os.File {
	t.Helper()
	defer terminal.Close()
	fd, err := unix.FcntlInt(terminal.Fd(), unix.F_DUPFD_CLOEXEC, 0)
	if err == nil {
		err = unix.SetNonblock(fd, true)
	}
	if err != nil {
		t.Fatal(err)
	}
	return os.NewFile(uintptr(fd), terminal.Name())
}

// testTimeout is how long a test waits for an expected event.
const testTimeout = 20 * time.Second

// waitFor waits for output that matches the pattern and follows the last match.
func (s *terminalSession) waitFor(pattern string) {
	s.Helper()
	if !s.matchWithin(testTimeout, pattern) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.Fatalf("after %v the terminal does not show %s, but %q", testTimeout, pattern, s.output)
	}
}

// matchWithin is like waitFor, but with a time limit. It reports whether the output matched in time.
func (s *terminalSession) matchWithin(limit time.Duration, pattern string) bool {
	expression, timeout := regexp.MustCompile(pattern), time.After(limit)
	for {
		s.mu.Lock()
		output := s.output
		at := expression.FindStringIndex(output)
		if at != nil {
			s.output = output[at[1]:]
		}
		s.mu.Unlock()
		if at != nil {
			return true
		}
		select {
		case <-s.updated:
		case <-timeout:
			return false
		}
	}
}

// interruptUntil presses Ctrl-C until the output matches the pattern. A single Ctrl-C may not be enough. If the signal
// arrives just before the shell starts to read a line, the shell does not run its trap handler until it has read that
// line.
func (s *terminalSession) interruptUntil(pattern string) {
	s.Helper()
	for start := time.Now(); time.Since(start) < testTimeout; {
		s.typeText(ctrlC)
		if s.matchWithin(100*time.Millisecond, pattern) {
			return
		}
	}
	s.Fatalf("after %v of Ctrl-C the terminal does not show %s", testTimeout, pattern)
}

func (s *terminalSession) typeText(text string) {
	s.Helper()
	if _, err := s.terminal.WriteString(text); err != nil {
		s.Fatal(err)
	}
}

// typeAndWait types a line and waits until cat repeats it. Input that is typed before cat is ready can be lost.
func (s *terminalSession) typeAndWait() {
	s.Helper()
	s.typeText("hello\n")
	s.waitFor("hello\r\nhello")
}

// wantExit waits until the command has ended, and checks its exit status or the signal that has ended it.
func (s *terminalSession) wantExit(want string) {
	s.Helper()
	defer time.AfterFunc(testTimeout, func() { s.cmd.Process.Kill() }).Stop()
	err := s.cmd.Wait()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		s.Fatal(err)
	}
	if got := s.cmd.ProcessState.String(); got != want {
		s.Errorf("got %s, want %s", got, want)
	}
}

// wantFree checks that the server contains neither the key nor the wait queue of a lock.
func wantFree(t *testing.T, server *miniredis.Miniredis, name string) {
	t.Helper()
	if server.Exists(name) || server.Exists(name+":redlatch:{"+name+"}:queue") {
		t.Errorf("got keys %q, want none of the lock", server.Keys())
	}
}

// cat is a shell command that prints "ready" and then starts cat.
const cat = "echo ready; exec cat"

const (
	ctrlC = "\x03"
	ctrlZ = "\x1a"
)

// newServer returns an embedded server on which keys expire.
func newServer(t *testing.T) *miniredis.Miniredis {
	server := miniredis.NewMiniRedis()
	server.ClockTTL(true)
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Close)
	return server
}

// While redlatch run waits, it shows the holder of the lock. If it is interrupted, it leaves no keys on the server.
func TestTerminalShowsHolder(t *testing.T) {
	server := newServer(t)
	holder := startTerminal(t, server, os.Args[0], "run", "night", "-c", cat)
	holder.waitFor("ready")
	holder.typeAndWait()
	waiter := startTerminal(t, server, os.Args[0], "run", "night", "--", "cat")
	waiter.waitFor(`waiting for night: held by [^ ]+, process \d+ \(\S+\.\.\.\) for at least \d+s; first in the queue`)
	waiter.typeText(ctrlC)
	waiter.wantExit("exit status 130")
	next := startTerminal(t, server, os.Args[0], "run", "night", "--", "echo", "my turn")
	next.waitFor("first in the queue")
	holder.typeText(ctrlC)
	holder.wantExit("signal: interrupt") // redlatch ends by the same signal as the command
	next.waitFor("my turn")
	next.wantExit("exit status 0")
	wantFree(t, server, "night")
}

// If a lock is still taken only because of --min-hold, a waiting redlatch run shows it as "retained". When redlatch
// break releases the lock, redlatch run acquires it.
func TestTerminalShowsRetainedLock(t *testing.T) {
	server := newServer(t)
	server.Set("night", owner.NewSource("web-1/42").Retained("", 0))
	server.SetTTL("night", time.Hour)
	waiter := startTerminal(t, server, os.Args[0], "run", "night", "--", "echo", "my turn")
	waiter.waitFor(`waiting for night: retained after the work of web-1, process 42 \(\S{8}\.\.\.\), 59m\S+ left; first in the queue`)
	s := startTerminal(t, server, os.Args[0], "break", "night")
	s.waitFor(`so that another client can run the command again\? \[y/N\] `)
	s.typeText("y\n")
	s.waitFor("night is no longer retained")
	s.wantExit("exit status 0")
	waiter.waitFor("my turn")
	waiter.wantExit("exit status 0")
	wantFree(t, server, "night")
}

// During --start-delay, the terminal and redlatch status tell when the command starts. Ctrl-C releases the lock, even
// with --min-hold.
func TestTerminalShowsStartDelay(t *testing.T) {
	server := newServer(t)
	server.Set("night", "old")
	s := startTerminal(t, server, os.Args[0], "run", "--start-delay", "1h", "--min-hold", "1d", "night", "--", "true")
	s.waitFor("waiting for night: held by another client")
	outputOf(t, 0, "break", "--redis", server.Addr(), "--yes", "--now", "night")
	s.waitFor(`acquired night: the command starts in 59m\S*, after --start-delay`)
	wantMatch(t, outputOf(t, 0, "status", "--redis", server.Addr(), "night"), `night: held by .+, process \d+ .+ ago, starts its command in 5.+`+"\n")
	wantMatch(t, outputOf(t, 0, "status", "--redis", server.Addr(), "--json", "night"), `.+"starts_in_ms":3\d+}`+"\n")
	s.typeText(ctrlC)
	s.wantExit("exit status 130")
	wantFree(t, server, "night")
}

// The command receives the input of the terminal. It also receives Ctrl-C, and can ignore it.
func TestTerminalInput(t *testing.T) {
	server := newServer(t)
	s := startTerminal(t, server, os.Args[0], "run", "night", "-c", `trap 'echo no' INT; echo ready; until read a; do :; done; echo "got $a"; exit 4`)
	s.waitFor("ready")
	s.interruptUntil("no")
	s.typeText("one\n")
	s.waitFor("got one")
	s.wantExit("exit status 4")
	wantFree(t, server, "night")
}

// Ctrl-Z suspends redlatch and its command, and fg resumes both. If the lock has expired in the meantime, redlatch
// terminates the command instead of resuming it. Without a shell, Ctrl-Z has no effect, because no process could resume
// the command.
func TestTerminalSuspend(t *testing.T) {
	server := newServer(t)
	s := startTerminal(t, server, "bash", "--norc", "-i")
	s.typeText("$redlatch run night -c '" + cat + "'\n")
	s.waitFor("ready\r\n") // matches the output of the command, and not the text that was typed
	s.typeAndWait()
	s.typeText(ctrlZ)
	s.waitFor("Stopped")
	s.typeText("fg\n")
	s.waitFor(`fg\r\n[\s\S]*cat'\r\n`) // if the test typed text before this output, the shell would read the text
	s.typeAndWait()
	s.typeText(ctrlC)
	s.waitFor(`\$ $`)
	s.typeText("echo status $?\n")
	s.waitFor("status 130")

	s.typeText("$redlatch run --expiry 10 --grace 0 night -c '" + cat + "'\n")
	s.waitFor("ready\r\n") // matches the output of the command, and not the text that was typed
	s.typeAndWait()
	s.typeText(ctrlZ)
	s.waitFor("Stopped")
	server.SetTTL("night", time.Millisecond) // makes the lock expire while the job is stopped
	other := startTerminal(t, server, os.Args[0], "run", "night", "-c", cat)
	other.waitFor("ready")
	s.typeText("fg\n")
	s.waitFor("the lock is lost")
	s.waitFor(`\$ $`)
	s.typeText("echo status $?\n")
	s.waitFor("status 75")
	other.typeAndWait()
	other.typeText(ctrlC)
	other.wantExit("signal: interrupt")

	alone := startTerminal(t, server, os.Args[0], "run", "night", "-c", cat)
	alone.waitFor("ready")
	alone.typeAndWait()
	alone.typeText(ctrlZ)
	alone.typeAndWait()
	alone.typeText(ctrlC)
	alone.wantExit("signal: interrupt")
}

// If a command in the background reads from the terminal, the command and redlatch stop until the shell brings both to
// the foreground.
func TestTerminalReadInBackground(t *testing.T) {
	s := startTerminal(t, newServer(t), "bash", "--norc", "-i")
	s.typeText("$redlatch run night cat &\n")
	s.typeText("until jobs | grep Stopped; do sleep 0.1; done\n")
	s.waitFor(`\]\+ +Stopped[\s\S]*\$ $`)
	s.typeText("fg\n")
	s.waitFor(`fg\r\n[\s\S]*cat\r\n`) // if the test typed text before this output, the shell would read the text
	s.typeAndWait()
	s.typeText(ctrlC)
	s.waitFor(`\$ $`)
}

// A command can read from the terminal even if it starts reading before redlatch has moved it to the foreground. The
// test starts many commands, because only some of them read that early.
func TestTerminalReadAtStart(t *testing.T) {
	const starts = 30
	s := startTerminal(t, newServer(t), "bash", "--norc", "-i")
	s.typeText(fmt.Sprintf("for i in $(seq %d); do echo start $i; $redlatch run night head -n 1; done\n", starts))
	for i := range starts {
		s.waitFor(fmt.Sprintf(`start %d\r\n`, i+1))
		s.typeText(fmt.Sprintf("line %d\n", i))
		s.waitFor(fmt.Sprintf(`line %d\r\n[\s\S]*line %[1]d\r\n`, i)) // redlatch may also print that it waits
	}
}

// Ctrl-C ends a shell script that runs redlatch, and not only the current command of the script.
func TestTerminalInterruptOfScript(t *testing.T) {
	server := newServer(t)
	s := startTerminal(t, server, "bash", "-c", `for i in 1 2 3; do $redlatch run night -c "echo turn $i; cat"; done`)
	s.waitFor("turn 1")
	s.typeAndWait()
	s.typeText(ctrlC)
	s.wantExit("signal: interrupt")
	wantFree(t, server, "night")
}

// The break command asks for confirmation, and releases the lock only if the answer is yes.
func TestTerminalConfirmation(t *testing.T) {
	server := newServer(t)
	for _, answer := range []string{"\n", "no\n", ctrlC} {
		server.Set("night", "old")
		s := startTerminal(t, server, os.Args[0], "break", "--now", "night")
		s.waitFor(`held by old.*[\s\S]*at once, although its holder may still work\? \[y/N\] `)
		s.typeText(answer)
		want := "exit status 1"
		if answer == ctrlC {
			want = "exit status 130"
		}
		s.wantExit(want)
		if !server.Exists("night") {
			t.Errorf("the answer %q has released the lock", answer)
		}
	}
	s := startTerminal(t, server, os.Args[0], "break", "--now", "night")
	s.waitFor("y/N")
	s.typeText("y\n")
	s.waitFor("was released. Its holder was old")
	s.wantExit("exit status 0")
	wantFree(t, server, "night")
}

// With --watch, redlatch status updates its output in place until it is interrupted.
func TestTerminalStatusWatch(t *testing.T) {
	server := newServer(t)
	s := startTerminal(t, server, os.Args[0], "status", "--watch", "night", "day")
	s.waitFor("night: free\r\nday: free")
	server.Set("night", "old")
	s.waitFor(`\x1b\[2A\x1b\[Jnight: held by old`)
	s.typeText(ctrlC)
	s.wantExit("exit status 130")
}
