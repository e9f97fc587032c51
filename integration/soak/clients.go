package soak

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/redlatch/redlatch/integration/lab/sim/history"
)

// The type clients manages the client processes of a round. Each process occupies a numbered slot. When a process is
// killed as a fault, a new process takes over its slot.
type clients struct {
	environment string // the environment variable that makes the program run as a client
	seed        uint64
	links       [][]*link // the proxies, indexed by slot and node
	log         *log

	mu        sync.Mutex
	pace      Pace       // guarded by mu
	processes []*process // indexed by slot; guarded by mu
	started   int        // how many processes were started; guarded by mu

	killed    map[string]bool // the workers of killed processes; guarded by mu
	mayRemain map[string]bool // lock values that might be left in a wait queue; guarded by mu
}

// A process is one client process.
type process struct {
	number string
	cmd    *exec.Cmd
	in     io.WriteCloser
	done   chan struct{} // closed when the process has ended and all of its output was read

	mu         sync.Mutex
	killed     bool                    // whether the test has killed the process; guarded by mu
	stops      []span                  // the periods in which the process was stopped; guarded by mu
	begun      map[string]history.Call // the unfinished call of each worker; guarded by mu
	goroutines map[string]int          // the numbers of goroutines that the process reported at its end; guarded by mu
	stopped    time.Duration           // when the process was suspended; 0 if it is running; guarded by mu
}

// A span is a period of time.
type span struct{ from, to time.Duration }

// overlap returns how long the two spans overlap.
func (s span) overlap(other span) time.Duration {
	return max(0, min(s.to, other.to)-max(s.from, other.from))
}

// start starts a process in the given slot.
func (c *clients) start(slot int) error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	c.mu.Lock()
	number := strconv.Itoa(c.started)
	c.started++
	pace := c.pace
	c.mu.Unlock()
	args := []string{number, strconv.FormatUint(c.seed, 10), pace.String()}
	for _, l := range c.links[slot] {
		args = append(args, l.addr)
	}
	p := &process{number: number, cmd: exec.Command(program, args...), done: make(chan struct{}), begun: make(map[string]history.Call)}
	// Without this GORACE setting, a program built with the race detector sleeps for a second before it exits.
	p.cmd.Env = append(os.Environ(), c.environment, "GORACE=atexit_sleep_ms=0")
	// Give the client its own process group, so that the system terminates a suspended client when the parent exits. A
	// running client exits by itself, because its standard input is closed.
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	stderr := new(bytes.Buffer)
	p.cmd.Stderr = stderr
	if p.in, err = p.cmd.StdinPipe(); err != nil {
		return err
	}
	out, err := p.cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := p.cmd.Start(); err != nil {
		return err
	}
	go c.readOutput(p, out, stderr)
	c.mu.Lock()
	defer c.mu.Unlock()
	if slot == len(c.processes) {
		c.processes = append(c.processes, nil)
	}
	c.processes[slot] = p
	return nil
}

// readOutput records the output of a process until the process exits.
func (c *clients) readOutput(p *process, out io.Reader, stderr *bytes.Buffer) {
	defer close(p.done)
	lines := bufio.NewReader(out)
	for {
		text, err := lines.ReadBytes('\n')
		if err != nil {
			break // ignore the incomplete line of a killed process
		}
		var m message
		if err := json.Unmarshal(text, &m); err != nil {
			c.log.addViolation("client %s has printed %.200q, which is not JSON", p.number, text)
			continue
		}
		c.record(p, m)
	}
	err := p.cmd.Wait()
	now := Clock()
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.killed && (err != nil || p.goroutines == nil || stderr.Len() > 0) {
		c.log.addViolation("client %s has ended unexpectedly: %v\n%s", p.number, err, stderr)
	}
	for _, call := range p.begun {
		// An unfinished Unlock might have released the lock. The comment on the operations function explains why other
		// unfinished calls are ignored.
		if call.Op == history.Unlock {
			call.End, call.Err = now, "killed"
			c.log.call(call)
		}
	}
}

// record handles one message from the process p.
func (c *clients) record(p *process, m message) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case m.Begin != nil:
		p.begun[m.Begin.Client] = *m.Begin
	case m.Call != nil:
		delete(p.begun, m.Call.Client)
		c.log.call(*m.Call)
		took := span{m.Call.Start, m.Call.End}
		idle := time.Duration(0)
		for _, s := range p.stops {
			idle += s.overlap(took)
		}
		if p.stopped > 0 { // the call has ended just before the process was stopped, or just after it was resumed
			idle += span{p.stopped, took.to}.overlap(took)
		}
		c.log.checkDuration(*m.Call, took.to-took.from-idle, m.Bound)
	case m.MayRemain != "":
		c.mu.Lock()
		c.mayRemain[m.MayRemain] = true
		c.mu.Unlock()
	case m.Violation != "":
		c.log.addViolation("%s", m.Violation)
	case m.Goroutines != nil:
		p.goroutines = m.Goroutines
	}
}

func (c *clients) process(slot int) *process {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.processes[slot]
}

// stop suspends the process in the given slot until resume is called.
func (c *clients) stop(slot int) error {
	p := c.process(slot)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stopped = Clock()
	return p.cmd.Process.Signal(syscall.SIGSTOP)
}

func (c *clients) resume(slot int) error {
	p := c.process(slot)
	p.mu.Lock()
	defer p.mu.Unlock()
	err := p.cmd.Process.Signal(syscall.SIGCONT)
	p.stops, p.stopped = append(p.stops, span{p.stopped, Clock()}), 0
	return err
}

// replace kills the process in the given slot, and starts a new process in this slot.
func (c *clients) replace(slot int) error {
	p := c.process(slot)
	p.mu.Lock()
	p.killed = true
	err := p.cmd.Process.Kill()
	p.mu.Unlock()
	<-p.done
	c.mu.Lock()
	for _, name := range p.workers() {
		c.killed[name] = true
	}
	c.mu.Unlock()
	return errors.Join(err, c.start(slot))
}

// slowDown makes all clients use a slower pace.
func (c *clients) slowDown(to Pace) {
	c.log.pace(to)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pace = to
	for _, p := range c.processes {
		fmt.Fprintln(p.in, to) // if this fails, the process has ended, and readOutput reports that
	}
}

// leavesQueue reports whether the given lock value must be gone from all wait queues at the end of the round. The value
// is allowed to remain if its client was killed or never called Unlock, or if a request to join the queue might have
// arrived after the release. Such a leftover entry delays other clients only briefly, and eventually expires.
func (c *clients) leavesQueue(value string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	worker, _, _ := strings.Cut(value, "/")
	return !c.killed[worker] && !c.mayRemain[value]
}

// workers returns the names of the process's workers.
func (p *process) workers() (names []string) {
	for i := range workers {
		names = append(names, p.number+string(rune('a'+i)))
	}
	return names
}

// workerNames returns the names of the workers of all current processes.
func (c *clients) workerNames() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	var all []string
	for _, p := range c.processes {
		all = append(all, p.workers()...)
	}
	return all
}

// stopAll ends all processes. If a process does not end in time, stopAll reports the unfinished calls of this process.
func (c *clients) stopAll() {
	c.mu.Lock()
	processes, pace := slices.Clone(c.processes), c.pace
	c.mu.Unlock()
	for _, p := range processes {
		p.in.Close()
	}
	limit := time.After(pace.of(exitTimeout + recoveryTimeout))
	for _, p := range processes {
		select {
		case <-p.done:
			if f := p.goroutines; f["after"] > f["before"] {
				c.log.addViolation("client %s has leaked goroutines: it had %d at the beginning, and has %d at the end", p.number, f["before"], f["after"])
			}
		case <-limit:
			p.mu.Lock()
			c.log.addViolation("client %s has not ended in time; unfinished calls: %v", p.number, slices.Collect(maps.Values(p.begun)))
			p.mu.Unlock()
		}
	}
}

// killAll kills all processes that still run.
func (c *clients) killAll() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range c.processes {
		p.mu.Lock()
		p.killed = true
		p.mu.Unlock()
		p.cmd.Process.Kill() // no effect if the process has already ended
		<-p.done
	}
}
