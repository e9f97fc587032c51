//go:build unix

package job

import (
	"bufio"
	"fmt"
	"io"
	"math"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"time"
)

// A Watchdog is a separate process that kills the processes of a job when the watchdog's parent exits or a deadline
// passes. The job therefore ends even if the parent is killed or stopped.
type Watchdog struct {
	cmd *exec.Cmd

	mu       sync.Mutex
	in       io.WriteCloser // guarded by mu
	family   family         // the processes to kill; guarded by mu
	known    []int          // the groups to kill first; guarded by mu
	deadline time.Time      // when to kill them; zero: no deadline; guarded by mu
	order    string         // the last line that was sent; guarded by mu
}

// NewWatchdog starts a watchdog. The command must call [Watch] with its standard input.
func NewWatchdog(cmd *exec.Cmd) (*Watchdog, error) {
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	// In a session of its own, the watchdog is safe from Ctrl-C, and belongs to no job, not even to an outer one.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	return &Watchdog{cmd: cmd, in: in, family: ownFamily(0)}, nil
}

// WaitFor prepares the command of a witness, which must give the terminal back if this process is killed. The witness
// keeps the watchdog's input open until it has done so. The deadline still applies meanwhile.
func (w *Watchdog) WaitFor(witness *exec.Cmd) *exec.Cmd {
	if in, isFile := w.in.(*os.File); isFile {
		witness.ExtraFiles = []*os.File{in}
	}
	return witness
}

// Watch tells the watchdog the process groups of a job.
func (w *Watchdog) Watch(j *Job) {
	w.update(func() { w.family.group, w.known = j.Group(), j.Groups() })
}

// SetDeadline sets the time at which the watchdog kills the job. It replaces any previous deadline.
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
	// New fields go to the end, because without /proc, the watchdog can come from a newer release.
	order := fmt.Sprint(w.family.group, until, w.family.session, w.family.parentGroup, w.family.mark)
	for _, id := range w.known {
		order += fmt.Sprint(" ", id)
	}
	if order != w.order {
		w.order = order
		fmt.Fprintln(w.in, order)
	}
}

// Stop ends the watchdog without killing the job.
func (w *Watchdog) Stop() {
	w.update(func() { w.family, w.known = family{}, nil })
	w.in.Close()
	w.cmd.Wait()
}

// Watch runs in the process of the watchdog. It reads the description of a job and a deadline from its input. It kills
// the job at the deadline. When the input ends, Watch kills the job and returns.
func Watch(in io.Reader) {
	orders := make(chan string)
	go func() {
		defer close(orders)
		lines := bufio.NewScanner(in)
		lines.Buffer(nil, math.MaxInt) // a job can have any number of groups
		for lines.Scan() {
			orders <- lines.Text()
		}
	}()
	var f family
	var known []int
	var end <-chan time.Time
	for {
		select {
		case order, more := <-orders:
			if !more {
				f.kill(known)
				return
			}
			var until int64
			fields := strings.NewReader(order)
			fmt.Fscan(fields, &f.group, &until, &f.session, &f.parentGroup, &f.mark)
			known = scanNumbers(fields)
			end = nil
			if until != 0 {
				end = time.After(time.Until(time.Unix(0, until)))
			}
		case <-end:
			f.kill(known)
		}
	}
}

// scanNumbers returns the remaining numbers of an order.
func scanNumbers(fields io.Reader) (numbers []int) {
	for {
		var n int
		if _, err := fmt.Fscan(fields, &n); err != nil {
			return numbers
		}
		numbers = append(numbers, n)
	}
}
