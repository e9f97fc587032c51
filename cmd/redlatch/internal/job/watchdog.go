//go:build unix

package job

import (
	"bufio"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"time"
)

// A Watchdog is a separate process that kills a process group when the watchdog's parent exits or a deadline passes.
// The group therefore ends even if the parent is killed or stopped.
type Watchdog struct {
	cmd *exec.Cmd

	mu       sync.Mutex
	in       io.WriteCloser // guarded by mu
	group    int            // the process group to kill, or 0; guarded by mu
	deadline time.Time      // when to kill the group; zero: no deadline; guarded by mu
}

// NewWatchdog starts a watchdog. The command must call [Watch] with its standard input.
func NewWatchdog(cmd *exec.Cmd) (*Watchdog, error) {
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // so that Ctrl-C does not end the watchdog
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	return &Watchdog{cmd: cmd, in: in}, nil
}

// Watch makes the watchdog kill a group when this process ends.
func (w *Watchdog) Watch(group int) { w.update(func() { w.group = group }) }

// SetDeadline sets the time at which the watchdog kills the group. It replaces any previous deadline.
func (w *Watchdog) SetDeadline(deadline time.Time) { w.update(func() { w.deadline = deadline }) }

// update applies a change and sends the new state to the watchdog. If the watchdog was killed, update has no effect.
func (w *Watchdog) update(change func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change()
	until := int64(0)
	if !w.deadline.IsZero() {
		until = w.deadline.UnixNano() // send wall-clock time, which is the same in both processes
	}
	fmt.Fprintln(w.in, w.group, until)
}

// Stop ends the watchdog without killing the group.
func (w *Watchdog) Stop() {
	w.Watch(0)
	w.in.Close()
	w.cmd.Wait()
}

// Watch runs in the process of the watchdog. It reads the ID of a process group and a deadline from its input. It kills
// the group at the deadline. When the input ends, Watch kills the group and returns.
func Watch(in io.Reader) {
	orders := make(chan string)
	go func() {
		defer close(orders)
		for lines := bufio.NewScanner(in); lines.Scan(); {
			orders <- lines.Text()
		}
	}()
	group := 0
	var end <-chan time.Time
	for {
		select {
		case order, more := <-orders:
			if !more {
				kill(group)
				return
			}
			var until int64
			fmt.Fscan(strings.NewReader(order), &group, &until)
			end = nil
			if until != 0 {
				end = time.After(time.Until(time.Unix(0, until)))
			}
		case <-end:
			kill(group)
		}
	}
}

func kill(group int) {
	if group > 0 {
		syscall.Kill(-group, syscall.SIGKILL)
	}
}
