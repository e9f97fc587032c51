//go:build unix

package job

import (
	"bufio"
	"fmt"
	"io"
	"math"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

// WatchdogName must be the name and the only argument of a watchdog's process, so that an outer job spares it.
const WatchdogName = "watchdog"

// A Watchdog is a separate process that kills the processes of a job when the watchdog's parent exits or a deadline
// passes. The job therefore ends even if the parent is killed or stopped.
type Watchdog struct {
	cmd *exec.Cmd

	mu       sync.Mutex
	in       io.WriteCloser // guarded by mu
	family   family         // the processes to kill; guarded by mu
	known    []groupID      // the groups to kill first; guarded by mu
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
	return &Watchdog{cmd: cmd, in: in, family: ownFamily()}, nil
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
	w.update(func() {
		w.family.group = j.family.group
		w.family.program = j.family.program
		w.family.sparing = j.family.sparing
		w.known = j.knownGroups()
	})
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
	// New fields go to the end, because without /proc, an upgrade can replace the watchdog during the wait for the lock.
	order := fmt.Sprint(w.family.group, until, w.family.session, w.family.parentGroup, w.family.mark, w.family.sparing)
	for _, g := range w.known {
		order += fmt.Sprintf(" %d %d", g.id, g.session)
	}
	order += fmt.Sprint(afterGroups, w.family.program)
	if order != w.order {
		w.order = order
		fmt.Fprintln(w.in, order)
	}
}

// afterGroups ends the list of groups in an order.
const afterGroups = " ; "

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
	f := family{claimed: make(map[int]bool)}
	var known []groupID
	var until int64
	var end <-chan time.Time
	for {
		select {
		case order, more := <-orders:
			if !more {
				f.killWithoutParent(known, time.Unix(0, until))
				return
			}
			order, program, _ := strings.Cut(order, afterGroups)
			fmt.Sscan(program, &f.program)
			fields := strings.NewReader(order)
			fmt.Fscan(fields, &f.group, &until, &f.session, &f.parentGroup, &f.mark, &f.sparing)
			known = scanGroups(fields)
			end = nil
			if until != 0 {
				end = time.After(time.Until(time.Unix(0, until)))
			}
		case <-end:
			f.killWithoutParent(known, time.Unix(0, until))
		}
	}
}

// killWithoutParent is like kill for a process that adopts no orphans. A step below su -c has no mark, so only its living
// parent shows that it is a member. The search therefore precedes the first SIGKILL. It can be slow, so the known groups are
// stopped at the deadline. An earlier stop could meet the exit of the job's parent, and the system would then hang them up.
func (f *family) killWithoutParent(known []groupID, deadline time.Time) {
	stop := time.AfterFunc(time.Until(deadline), func() { signalKnown(known, syscall.SIGSTOP) })
	defer stop.Stop()
	all := slices.Clone(known)
	for _, g := range f.groups() {
		all = append(all, g.groupID)
	}
	f.kill(all)
}

// scanGroups returns the groups at the end of an order.
func scanGroups(fields io.Reader) (groups []groupID) {
	for {
		var g groupID
		if _, err := fmt.Fscan(fields, &g.id, &g.session); err != nil {
			return groups
		}
		groups = append(groups, g)
	}
}
