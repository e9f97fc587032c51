//go:build unix

package job

import (
	"context"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// A control shares the terminal between the program's group and the group of this process, whose other members are the
// [peers]. Only one group can be in the foreground.
//
// Unless the peers are active, the program has the terminal from the start. A witness then notices the signals that waiting
// peers miss. With active peers, the terminal stays with this process's group, and this process forwards the terminal's
// signals. The system stops a group that uses the terminal from the background, and the control then moves the terminal to
// that group.
//
// Without a terminal, a control only starts the program. It is not safe for concurrent use.
type control struct {
	terminal *terminal
	signals  chan os.Signal   // the arguments of receive
	checks   <-chan time.Time // when to call check
	stopper  stopper

	looks     <-chan time.Time // when to call look
	lookPause time.Duration    // the pause before that call

	peers          peers
	founder        helper
	witness        helper
	witnessCommand func() *exec.Cmd
	observations

	// These channels report the end of a witness to the goroutine of the Job's caller. Each has room for one value, and is nil
	// for a job without a witness.
	ctrlC  chan CtrlC
	hangUp chan struct{}

	program int // the program's ID, or 0 after its end
	founded int // the process group in which the program has started
	group   int // the process group in which the program was last seen

	stopping  syscall.Signal // the argument of requestStop until this process resumes, or 0
	stopBegan time.Time      // when requestStop was called
	rechecks  int            // how many more checks look for a process that has stopped late
	woken     []identity     // the processes that those checks have continued since the last suspend
	shielded  bool           // the program has already received the terminal for a process of another user
}

const (
	// settleTime precedes a move of the terminal. Some processes handle the signal that should stop them, and then stop
	// themselves. A shell that sees its job stop takes the terminal, and must not lose it to a simultaneous move.
	settleTime = 10 * time.Millisecond

	stopTimeout = time.Second // for how long a stop signal can take effect

	checkInterval = 200 * time.Millisecond
	rechecks      = 15
)

// stopSignals are the signals with which a terminal stops a process group.
var stopSignals = []syscall.Signal{syscall.SIGTSTP, syscall.SIGTTIN, syscall.SIGTTOU}

// newControl returns a control. Call it before the program starts, so that the program does not inherit ignored stop
// signals, as from the command substitution of an interactive shell. Its reads from the terminal would fail.
func newControl(witness WitnessConfig) *control {
	c := &control{terminal: openTerminal(), witnessCommand: witness.Command}
	if c.terminal == nil {
		return c
	}
	c.stopper = newStopper()
	c.signals = make(chan os.Signal, 8)
	c.checks = time.Tick(checkInterval)
	signal.Notify(c.signals, syscall.SIGTSTP, syscall.SIGTTIN, syscall.SIGTTOU, syscall.SIGCONT, syscall.SIGWINCH)
	c.peers = findPeers()
	if c.peers == waitingPeers || c.peers == noPeers && witness.Always {
		c.witness = startWitness(witness.Command())
		c.ctrlC = make(chan CtrlC, 1)
		c.hangUp = make(chan struct{}, 1)
		c.settings = c.terminal.settings()
	}
	return c
}

// close ends the handling of signals. This process can still write its messages from the background.
func (c *control) close() {
	if c.terminal != nil {
		signal.Ignore(syscall.SIGTTOU)
		signal.Stop(c.signals)
	}
}

// start starts the program. If the program is to have the terminal, it has it before its first instruction, because some
// programs skip their prompts if they find themselves in the background.
func (c *control) start(cmd, founder *exec.Cmd) error {
	inForeground := c.terminal != nil && c.peers != activePeers && c.terminal.group() == ownGroup()
	if inForeground {
		cmd.SysProcAttr.Foreground = true
		cmd.SysProcAttr.Ctty = int(c.terminal.file.Fd())
		// A Ctrl-Z just before the child's exec would block the start forever.
		defer time.AfterFunc(stopTimeout, c.terminal.resumeForeground).Stop()
	}
	if err := c.startInGroup(cmd, founder); err != nil {
		if inForeground { // the child has taken the terminal before its exec has failed
			c.takeTerminal()
		}
		c.witness.dismiss()
		return err
	}
	c.witness.join(c.group)
	if c.terminal != nil {
		c.look()
	}
	return nil
}

// programEnded takes the terminal back, and ends the helpers, so that no search mistakes them for leftovers. It returns
// the result of terminalSignal.
func (c *control) programEnded(status syscall.WaitStatus) syscall.Signal {
	hadTerminal := c.reclaim()
	c.founder.dismiss()
	if c.witness.pid != 0 {
		c.witness.dismiss()
		c.witnessEnded()
	}
	c.program, c.checks, c.looks = 0, nil, nil
	return c.terminalSignal(status, hadTerminal)
}

// programStopped handles a signal that has stopped the program. Unless the terminal has sent that signal, the program
// stays stopped until another process resumes it.
func (c *control) programStopped(ctx context.Context, by syscall.Signal) {
	if c.terminal == nil {
		return
	}
	c.followMove()
	switch {
	case c.stopping != 0:
		c.completeStop(ctx)
	case by == syscall.SIGTTIN, by == syscall.SIGTTOU:
		c.programNeedsTerminal(ctx, by)
	case by == syscall.SIGSTOP && c.witnessDeniesCtrlZ():
	case c.reclaim(): // Ctrl-Z
		c.suspend(wholeGroup, syscall.SIGTSTP)
		c.resume(ctx, true)
	}
}

// programNeedsTerminal continues the program in the foreground. If another job of the shell is there, this process's
// group first stops until the shell resumes it.
func (c *control) programNeedsTerminal(ctx context.Context, by syscall.Signal) {
	time.Sleep(settleTime)
	c.rechecks = rechecks
	if front := c.terminal.group(); front == ownGroup() || front == c.group {
		c.lend()
		c.signalProgram(syscall.SIGCONT) // even if ctx is done, because a trap can reset the terminal
		return
	}
	if !c.suspend(wholeGroup, by) {
		c.leaveSession() // no shell will resume this group, usually because the calling script has ended
	}
	c.resume(ctx, true)
}

// leaveSession makes the terminal return errors to the program, instead of stopping it forever. The system does so for a
// group that has no parent in its session.
func (c *control) leaveSession() {
	own := ownGroup()
	syscall.Setpgid(0, c.group) // the leader of a group cannot start a session
	if _, err := unix.Setsid(); err == nil {
		return
	}
	syscall.Setpgid(0, own)
	if own != ownSession() { // this process heads a pipeline, so hang up, as the system does for a stopped orphan
		c.signalProgram(syscall.SIGHUP)
	}
}

// receive handles a signal that the terminal or the shell has sent to this process's group.
func (c *control) receive(ctx context.Context, s syscall.Signal) {
	switch s {
	case syscall.SIGWINCH:
		c.signalProgram(s)
	case syscall.SIGTSTP:
		c.requestStop(ctx, s)
	case syscall.SIGTTIN, syscall.SIGTTOU:
		if c.peers == waitingPeers { // a peer uses the terminal after all, so it must have the terminal after fg
			c.peers = activePeers
		}
		if !c.servePeer() {
			c.requestStop(ctx, s)
		}
	case syscall.SIGCONT:
		if c.stopping != 0 { // the program has not stopped, but its children may have
			c.stopping = 0
			c.resume(ctx, c.peers != activePeers)
		}
	}
}

// requestStop asks the program to stop, after a signal has stopped the peers. This process stops only after the program,
// because the watchdog would kill a program that works on beside a stopped parent.
func (c *control) requestStop(ctx context.Context, s syscall.Signal) {
	c.stopping, c.stopBegan = s, time.Now()
	c.signalProgram(syscall.SIGTSTP)
	if c.program == 0 {
		c.completeStop(ctx)
	}
}

// completeStop stops this process after requestStop, and then resumes the program.
func (c *control) completeStop(ctx context.Context) {
	hadTerminal := c.reclaim()
	c.suspend(os.Getpid(), c.stopping)
	c.stopping = 0
	c.resume(ctx, hadTerminal || c.peers != activePeers)
}

// servePeer continues a peer that needs the terminal. It returns false if another job of the shell is in the foreground.
func (c *control) servePeer() bool {
	time.Sleep(settleTime)
	c.reclaim()
	if c.terminal.group() != ownGroup() {
		return false
	}
	syscall.Kill(wholeGroup, syscall.SIGCONT)
	return true
}

// wholeGroup is the process ID by which kill(2) names the group of this process.
const wholeGroup = 0

// suspend stops the target, which includes this process, until another process resumes it. It returns false if the signal
// has no effect, because no shell could resume the target.
func (c *control) suspend(target int, s syscall.Signal) (stopped bool) {
	c.repeatStop()
	stopped = c.stopper.stop(target, s)
	for len(c.signals) > 0 { // these signals are older than the stop
		<-c.signals
	}
	return stopped
}

// resume continues the program after suspend, unless ctx is done.
func (c *control) resume(ctx context.Context, inForeground bool) {
	c.ctrlZ = time.Time{}
	if ctx.Err() != nil {
		return
	}
	if inForeground {
		c.lend()
	}
	c.signalProgram(syscall.SIGCONT) // the terminal has not stopped the other groups
}

// lend brings the program's group to the foreground if the group of this process is there.
func (c *control) lend() {
	if c.program != 0 && c.terminal.group() == ownGroup() {
		c.terminal.setForeground(c.group)
	}
}

// reclaim undoes lend. It returns false if none of the program's groups is in the foreground.
func (c *control) reclaim() bool {
	front := c.terminal.group()
	if c.program == 0 || !slices.Contains([]int{c.founded, c.program, c.group}, front) {
		return false
	}
	c.takeTerminal()
	return true
}

// takeTerminal brings the group of this process to the foreground.
func (c *control) takeTerminal() { c.moveTerminal(ownGroup()) }

// moveTerminal brings a group to the foreground, even if this process is in the background.
func (c *control) moveTerminal(group int) {
	signal.Ignore(syscall.SIGTTOU) // only then can a process change the foreground from the background
	defer signal.Notify(c.signals, syscall.SIGTTOU)
	c.terminal.setForeground(group)
}

// signalProgram sends a signal to the program's groups, unless the program has ended.
func (c *control) signalProgram(s syscall.Signal) {
	if c.program != 0 {
		signalGroups(s, c.founded, c.program)
	}
}
