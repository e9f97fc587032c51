package compat

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"
)

// patience limits each wait, so that a test fails instead of hanging.
const patience = time.Minute

// A process is a running worker or command.
type process struct {
	t     *testing.T
	cmd   *exec.Cmd
	input io.WriteCloser
	lines chan string // the standard output; closed when the process has ended
}

// start starts a program in an empty directory, without the user's settings for redlatch. The process is killed when
// the test ends.
func start(t *testing.T, env []string, program string, args ...string) *process {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program, args...)
	inherited := slices.DeleteFunc(os.Environ(), func(s string) bool { return strings.HasPrefix(s, "REDLATCH_") })
	cmd.Dir, cmd.Env, cmd.Stderr = t.TempDir(), append(inherited, env...), t.Output()
	input, err := cmd.StdinPipe()
	must(t, err)
	out, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	p := &process{t, cmd, input, make(chan string)}
	go func() {
		defer close(p.lines)
		for scanner := bufio.NewScanner(out); scanner.Scan(); {
			p.lines <- scanner.Text()
		}
		cmd.Wait()
	}()
	t.Cleanup(func() { p.finish() })
	return p
}

func (p *process) send(line string) {
	p.t.Helper()
	_, err := fmt.Fprintln(p.input, line)
	must(p.t, err)
}

// receive waits for the next line of the output.
func (p *process) receive() string {
	p.t.Helper()
	defer p.killLater().Stop()
	line, ok := <-p.lines
	if !ok {
		p.t.Fatalf("%v: got %v, want more output", p.cmd, p.cmd.ProcessState)
	}
	return line
}

// expect sends a request, and checks the answer.
func (p *process) expect(request, want string) {
	p.t.Helper()
	p.send(request)
	if got := p.receive(); got != want {
		p.t.Fatalf("%v: %s: got %q, want %q", p.cmd, request, got, want)
	}
}

// wait waits until the process has ended, and returns its remaining output and its exit status.
func (p *process) wait() (lines []string, status int) {
	defer p.killLater().Stop()
	for line := range p.lines {
		lines = append(lines, line)
	}
	return lines, p.cmd.ProcessState.ExitCode()
}

// killLater ends a wait for a process that hangs.
func (p *process) killLater() *time.Timer {
	return time.AfterFunc(patience, func() { p.cmd.Process.Kill() })
}

// finish is like wait, but first closes the input.
func (p *process) finish() (lines []string, status int) {
	p.input.Close()
	return p.wait()
}

// succeed is like finish, but requires the exit status 0.
func (p *process) succeed() string {
	p.t.Helper()
	lines, status := p.finish()
	if status != 0 {
		p.t.Fatalf("%v: got the exit status %d, want 0", p.cmd, status)
	}
	return strings.Join(lines, "\n")
}
