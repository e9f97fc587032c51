//go:build unix

package job

import (
	"fmt"
	"io"
	"os/exec"
	"os/signal"
)

// The founder is the [helper] that creates the program's process group, so that the program does not lead that group. Below
// flock(1), it leads none either. A leader cannot start a session, so setsid(1) would fork, and exit before its job.
//
// The program can therefore leave the group, for a group or a session that has the program's own ID. Both the founder's
// group and that one count as the program's groups.

// FounderName is the name that the process of the founder must have, so that a nested job recognizes it.
const FounderName = "founder"

// startInGroup starts the program in a new process group, and records both in c.
//
// At a terminal, the founder stays until the program's end. An interactive shell leaves the group, and fails if it cannot
// give the terminal back to that group when it exits.
func (c *control) startInGroup(cmd, founder *exec.Cmd) (err error) {
	if c.founder, err = startHelper(founder); err != nil {
		return fmt.Errorf("its process group cannot be created: %v", err) // not %w: the error is not about the program's file
	}
	if c.terminal == nil {
		defer c.founder.dismiss()
	} else {
		c.founder.awaitReady()
	}
	cmd.SysProcAttr.Setpgid = true
	cmd.SysProcAttr.Pgid = c.founder.pid
	if err := startMarked(cmd); err != nil {
		c.founder.dismiss()
		return err
	}
	c.program = cmd.Process.Pid
	c.founded = c.founder.pid
	c.group = c.founded
	return nil
}

// Found runs in the process of the founder. It writes an empty line when it is ready, and returns when the input ends.
func Found(in io.Reader, out io.Writer) {
	signal.Ignore() // the signals for the group are meant for the program
	fmt.Fprintln(out)
	io.Copy(io.Discard, in)
}
