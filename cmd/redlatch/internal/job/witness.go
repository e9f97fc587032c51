//go:build unix

package job

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
)

// WitnessName is the name that the process of a witness must have, so that a nested job recognizes it.
const WitnessName = "witness"

// A WitnessConfig tells a [Job] how and when to start a witness. By default, the Job needs one only at a terminal, below a
// caller that waits.
type WitnessConfig struct {
	Command func() *exec.Cmd // returns a new command that calls [Witness] with its standard input and output
	Always  bool             // also at a prompt, so that [Job.MissedSignal] reports a Ctrl-C that the program has handled
}

// startWitness starts a command that calls [Witness], and waits until that function is ready. If the command fails, the job
// runs without a witness.
//
// A witness is a [helper] that notices the terminal's signals. The terminal signals only the group in the foreground, and
// the program can handle those signals without a trace. The witness handles none of them: Ctrl-C and a closed terminal
// kill it, and Ctrl-Z stops it.
func startWitness(cmd *exec.Cmd) helper {
	witness, err := startHelper(cmd)
	if err == nil {
		witness.awaitReady()
	}
	return witness
}

// join asks a witness to enter a process group. The system does not let a parent move a child that has called exec.
func (h *helper) join(group int) {
	if h.pid != 0 {
		fmt.Fprintln(h.in, group)
	}
}

// Witness runs in the process of a witness. It writes an empty line when it is ready, and enters each process group whose
// ID it reads. The input ends only if the parent is killed. Witness then gives the terminal back to the peers, and returns.
func Witness(in io.Reader, out io.Writer) {
	signal.Ignore(syscall.SIGTERM, syscall.SIGQUIT, syscall.SIGTTIN, syscall.SIGTTOU)
	dieAt(syscall.SIGINT)
	dieAt(syscall.SIGHUP)
	peerGroup, _ := syscall.Getpgid(os.Getppid())
	terminal := openTerminal()
	fmt.Fprintln(out)

	for {
		var group int
		if _, err := fmt.Fscanln(in, &group); err != nil {
			break
		}
		syscall.Setpgid(0, group) // fails only if the job has ended
	}

	if terminal.group() == ownGroup() {
		terminal.setForeground(peerGroup)
	}
}
