//go:build unix

package job

import (
	"errors"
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

// A witness is an idle child process in the program's group. The terminal signals only the group in the foreground, and
// the program can handle those signals without a trace. The witness handles none of them: Ctrl-C and a closed terminal
// kill it, and Ctrl-Z stops it. The zero value has no process.
type witness struct {
	pid      int            // 0 after the end of the process
	in       io.WriteCloser // the input of Witness
	killedBy syscall.Signal
}

// startWitness starts a command that calls [Witness], and waits until that function is ready. If the command fails, the job
// runs without a witness.
func startWitness(cmd *exec.Cmd) witness {
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // out of the terminal's reach until it is ready
	resumeWithoutParent(cmd.SysProcAttr)
	if inErr != nil || outErr != nil || cmd.Start() != nil {
		return witness{}
	}
	defer cmd.Process.Release() // Job.collect or dismiss collects the exit status
	defer out.Close()
	fmt.Fscanln(out)
	return witness{pid: cmd.Process.Pid, in: in}
}

// join asks w to enter a process group. The system does not let a parent move a child that has called exec.
func (w *witness) join(group int) {
	if w.pid != 0 {
		fmt.Fprintln(w.in, group)
	}
}

// dismiss kills w, and waits for its end. An earlier deadly signal remains the cause of that end.
func (w *witness) dismiss() {
	for w.pid != 0 {
		syscall.Kill(w.pid, syscall.SIGKILL)
		var status syscall.WaitStatus
		if _, err := syscall.Wait4(w.pid, &status, 0, nil); !errors.Is(err, syscall.EINTR) {
			w.ended(status)
		}
	}
}

// ended records the exit status of w.
func (w *witness) ended(status syscall.WaitStatus) {
	w.in.Close()
	w.pid, w.killedBy = 0, status.Signal()
}

// Witness runs in the process of a witness. It writes an empty line when it is ready, and reads the ID of the process group
// to enter. The input ends only if the parent is killed. Witness then gives the terminal back to the peers, and returns.
func Witness(in io.Reader, out io.Writer) {
	signal.Ignore(syscall.SIGTERM, syscall.SIGQUIT, syscall.SIGTTIN, syscall.SIGTTOU)
	dieAt(syscall.SIGINT)
	dieAt(syscall.SIGHUP)
	peerGroup, _ := syscall.Getpgid(os.Getppid())
	terminal := openTerminal()
	fmt.Fprintln(out)

	var group int
	fmt.Fscanln(in, &group)
	syscall.Setpgid(0, group) // fails only if the job has ended
	io.Copy(io.Discard, in)

	if terminal.group() == ownGroup() {
		terminal.setForeground(peerGroup)
	}
}
