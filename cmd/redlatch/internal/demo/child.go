package demo

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"sync"
	"time"

	"github.com/redlatch/redlatch/cmd/redlatch/internal/wording"
)

// stopTimeout is how long a replica has to exit after it is told to stop, apart from its waits for servers.
const stopTimeout = 3 * time.Second

// A child is the parent process's handle on a replica process.
type child struct {
	cmd    *exec.Cmd
	out    io.Reader
	stderr *lineWriter

	mu        sync.Mutex
	in        io.WriteCloser // guarded by mu
	killTimer *time.Timer    // kills the replica if it does not end in time; nil until stop is called; guarded by mu
	timedOut  time.Duration  // the time after which the replica was killed, or 0; guarded by mu
}

// startChild starts a replica. It calls onStderr for each line that the replica writes to stderr.
func startChild(cmd *exec.Cmd, onStderr func(line string)) (*child, error) {
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	stderr := &lineWriter{line: onStderr}
	cmd.Stderr = stderr
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	return &child{cmd: cmd, out: out, stderr: stderr, in: in}, nil
}

// receive passes each message from the replica to the callback, and sends the replica a confirmation if the callback
// returns true. The method returns when the replica's process has ended. The error is nil if the replica's last message
// was sayDone, and its process exited successfully.
func (c *child) receive(handle func(message) (confirm bool)) error {
	finished := false
	messages := json.NewDecoder(c.out)
	var decodeErr error
	for {
		var m message
		if err := messages.Decode(&m); err != nil {
			if !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
				decodeErr = fmt.Errorf("the process has sent an invalid message: %w", err)
				c.cmd.Process.Kill()
			}
			break
		}
		finished = m.Say == sayDone
		if handle(m) {
			c.send(doGo)
		}
	}
	err := c.cmd.Wait() // with StdoutPipe, Wait must not be called until all reads are done
	c.stderr.flush()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.killTimer != nil {
		c.killTimer.Stop()
	}
	switch {
	case decodeErr != nil:
		return decodeErr
	case c.timedOut > 0:
		return fmt.Errorf("the process was killed, because it did not stop within %s", wording.Duration(c.timedOut))
	case err != nil:
		return fmt.Errorf("the process has failed: %w", err)
	case !finished:
		return errors.New("the process has exited too early")
	}
	return nil
}

// stop orders the replica to end, and kills it if it has not ended after the timeout.
func (c *child) stop(timeout time.Duration) {
	c.send(doStop)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.killTimer == nil {
		c.killTimer = time.AfterFunc(timeout, func() { c.kill(timeout) })
	}
}

func (c *child) kill(after time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.cmd.Process.Kill() == nil {
		c.timedOut = after
	}
}

func (c *child) send(w word) {
	c.mu.Lock()
	defer c.mu.Unlock()
	// The error can be ignored: Encode fails only if the replica has exited, and c.receive detects that.
	_ = json.NewEncoder(c.in).Encode(order{Do: w})
}

// A lineWriter calls a function for each line of the text that is written to it.
type lineWriter struct {
	line func(string)
	rest []byte
}

// Write implements [io.Writer]. It never fails.
func (w *lineWriter) Write(p []byte) (int, error) {
	w.rest = append(w.rest, p...)
	for {
		line, rest, found := bytes.Cut(w.rest, []byte("\n"))
		if !found {
			return len(p), nil
		}
		w.line(string(line))
		w.rest = rest
	}
}

// flush passes the last line to the callback if that line has no final newline. Do not call Write after flush.
func (w *lineWriter) flush() {
	if len(w.rest) > 0 {
		w.line(string(w.rest))
	}
}
