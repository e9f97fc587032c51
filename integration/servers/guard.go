package servers

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"time"
)

// Guard starts a separate guard process. If the program crashes, for example because of a panic or SIGKILL, the guard
// process removes the containers of this run.
//
// The guard process runs the same program. The argument is an additional environment variable for the guard process, in
// the form KEY=value. If this variable is set, the program must call [KeepGuard] with os.Args[1].
//
// The returned function stops the guard process and waits for it to exit.
func (e *Engine) Guard(environment string) (stop func() error, err error) {
	program, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("starting the guard: %w", err)
	}
	guard := exec.Command(program, e.run)
	guard.Env = append(os.Environ(), environment)
	end, err := guard.StdinPipe() // the system closes this pipe when this process ends
	if err != nil {
		return nil, fmt.Errorf("starting the guard: %w", err)
	}
	if err := guard.Start(); err != nil {
		return nil, fmt.Errorf("starting the guard: %w", err)
	}
	return func() error {
		end.Close()
		return guard.Wait()
	}, nil
}

// KeepGuard is the main function of the cleanup process that [Engine.Guard] starts. It waits until its standard input
// is closed, and then removes the containers with the given run ID.
func KeepGuard(run string) error {
	// A terminal sends these signals to the whole process group. Ignore them, because this process has to clean up
	// after the others have exited.
	signal.Ignore(os.Interrupt, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT)
	io.Copy(io.Discard, os.Stdin)
	e, err := Find(0)
	if err != nil {
		return err
	}
	for {
		if err := e.purge(run); err != nil {
			return err
		}
		left, err := e.list(runLabel + "=" + run)
		if err != nil || len(left) == 0 {
			return err
		}
		time.Sleep(time.Second) // the engine may still be creating a container
	}
}
