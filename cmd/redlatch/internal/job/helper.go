//go:build unix

package job

import (
	"errors"
	"fmt"
	"io"
	"os/exec"
	"syscall"
)

// A helper is an idle child process in the program's group: the founder or a witness. It writes an empty line when it is
// ready, and exits when its input ends. The zero value has no process.
type helper struct {
	pid      int // 0 after the end of the process
	in       io.WriteCloser
	out      io.ReadCloser
	killedBy syscall.Signal
}

// startHelper starts a command as the leader of a new process group, which keeps it out of the terminal's reach.
func startHelper(cmd *exec.Cmd) (helper, error) {
	in, err := cmd.StdinPipe()
	if err != nil {
		return helper{}, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return helper{}, err
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	resumeWithoutParent(cmd.SysProcAttr)
	if err := cmd.Start(); err != nil {
		return helper{}, err
	}
	defer cmd.Process.Release() // Job.collect or dismiss collects the exit status
	return helper{pid: cmd.Process.Pid, in: in, out: out}, nil
}

// awaitReady waits until h has taken its name and set up its signals, or has ended.
func (h *helper) awaitReady() { fmt.Fscanln(h.out) }

// dismiss kills h, and waits for its end. An earlier deadly signal remains the cause of that end.
func (h *helper) dismiss() {
	for h.pid != 0 {
		syscall.Kill(h.pid, syscall.SIGKILL)
		var status syscall.WaitStatus
		if _, err := syscall.Wait4(h.pid, &status, 0, nil); !errors.Is(err, syscall.EINTR) {
			h.changed(status)
		}
	}
}

// changed records the result of a wait for h. A stop changes nothing.
func (h *helper) changed(status syscall.WaitStatus) {
	if status.Stopped() {
		return
	}
	h.in.Close()
	h.out.Close()
	h.pid, h.killedBy = 0, status.Signal()
}
