//go:build unix

package job

import (
	"context"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"golang.org/x/term"
)

// observations contains what a [control] has learned from its witness, and what it needs to interpret that.
type observations struct {
	interrupted bool      // SIGINT has killed a witness
	hungUp      bool      // the closed terminal has killed the witness
	ctrlZ       time.Time // when Ctrl-Z has stopped the witness; zero after the program has resumed

	settings    term.State // those of the terminal before the program's start
	interactive bool       // the program has changed the settings, so it has its own use for Ctrl-C and Ctrl-Z

	// The last check can be younger than a Ctrl-C, because the witness takes a moment to end.
	listedLast, listedBefore []int // the IDs of all processes at the last two checks
}

// observe updates the observations at each check.
func (c *control) observe() {
	if c.witness.killedBy == syscall.SIGINT { // the user can press Ctrl-C again
		c.witness = startWitness(c.witnessCommand())
		c.witness.join(c.group)
	}
	if c.witness.pid == 0 || c.dropMisledWitness() {
		return
	}
	if c.terminal.settings() != c.settings && c.terminal.group() == c.group {
		c.interactive = true
	}
	c.listedBefore = c.listedLast
	c.listedLast = processIDs()
}

// dropMisledWitness ends the witness for good if the signals in the program's group are not meant for the peers. It reports
// whether it has done so.
func (c *control) dropMisledWitness() bool {
	if !hasPrivateSignals(c.program) {
		return false
	}
	c.dropWitness()
	return true
}

// dropWitness ends the witness for good.
func (c *control) dropWitness() {
	c.witness.dismiss()
	c.witness = helper{}
}

// witnessChanged handles a stop or the end of the witness.
func (c *control) witnessChanged(status syscall.WaitStatus) {
	c.witness.changed(status)
	switch {
	case c.dropMisledWitness():
	case !status.Stopped():
		c.witnessEnded()
	case c.interactive:
		syscall.Kill(c.witness.pid, syscall.SIGCONT) // a stopped witness would miss Ctrl-C
	default:
		c.ctrlZ = time.Now()
	}
}

// witnessEnded records and reports the signal that has killed the witness.
func (c *control) witnessEnded() {
	switch s := c.witness.killedBy; {
	case s == syscall.SIGINT:
		c.interrupted = true
		if !c.interactive {
			c.reportCtrlC()
		}
	case s == syscall.SIGHUP && c.terminal.closed():
		c.hungUp = true
		c.hangUp <- struct{}{}
	}
}

// reportCtrlC prepares a call of [Job.PassOn].
func (c *control) reportCtrlC() {
	if hasActivePeer(processesOf(ownGroup())) {
		c.reclaim() // another run takes a SIGINT for Ctrl-C only in the foreground
	}
	select {
	case c.ctrlC <- CtrlC{elders: c.listedBefore}:
	default: // the last one is still waiting
	}
}

// witnessDeniesCtrlZ reports whether a witness would notice a Ctrl-Z, but has not stopped. An interactive program can read
// that key itself.
func (c *control) witnessDeniesCtrlZ() bool {
	return c.witness.pid != 0 && !c.interactive && c.ctrlZ.IsZero()
}

// ignoresCtrlZ reports whether the program has had the time to stop after a Ctrl-Z.
func (c *control) ignoresCtrlZ() bool {
	return !c.ctrlZ.IsZero() && time.Since(c.ctrlZ) > checkInterval
}

// passOnCtrlZ stops the peers beside a program that has not stopped. As after requestStop, this process keeps running for as
// long as the program does.
func (c *control) passOnCtrlZ(ctx context.Context) {
	stoppedProgram := func(p process) bool { return p.pid == c.program && p.stopped }
	if slices.ContainsFunc(processesOf(c.group), stoppedProgram) { // by SIGSTOP, before the witness
		c.programStopped(ctx, syscall.SIGTSTP)
		return
	}
	c.reclaim()
	c.stopping, c.stopBegan = syscall.SIGTSTP, time.Now()
	signal.Ignore(syscall.SIGTSTP) // the program must not receive a second one
	defer signal.Notify(c.signals, syscall.SIGTSTP)
	syscall.Kill(wholeGroup, syscall.SIGTSTP)
}
