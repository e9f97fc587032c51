// Package process runs parts of a benchmark in separate processes. These worker processes run the same program as the
// benchmark. The benchmark calls the methods of a worker in each process through net/rpc.
package process

import (
	"context"
	"fmt"
	"io"
	"net/rpc"
	"os"
	"os/exec"
	"runtime"
)

// The environment variable with this name is set only in worker processes.
const variable = "REDLATCH_BENCH_WORKER"

// ServeIfWorker returns immediately unless this process is a worker. In a worker, it serves the benchmark's calls of
// the methods of worker, and never returns.
func ServeIfWorker[Worker any](worker *Worker) {
	if os.Getenv(variable) == "" {
		return
	}
	server := rpc.NewServer()
	if err := server.RegisterName("Worker", worker); err != nil {
		panic(err) // the worker has no suitable methods
	}
	server.ServeConn(parent{os.Stdin, os.Stdout})
	os.Exit(1) // the connection has broken
}

// parent is the connection to the benchmark. The worker process exits when the benchmark closes the connection or
// crashes, even if calls are still running.
type parent struct {
	io.Reader
	io.WriteCloser
}

func (p parent) Read(b []byte) (int, error) {
	n, err := p.Reader.Read(b)
	if err != nil {
		os.Exit(0)
	}
	return n, nil
}

// A Process is a worker process. It is safe for concurrent use.
type Process struct{ client *rpc.Client }

// Start starts a worker process. Any arguments after ctx form a wrapper command, such as taskset. The process is killed
// when ctx is done.
func Start(ctx context.Context, by ...string) (*Process, error) {
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	command := append(by[:len(by):len(by)], program)
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Env = append(os.Environ(), variable+"=1", fmt.Sprint("GOMAXPROCS=", runtime.GOMAXPROCS(0)))
	cmd.Stderr = os.Stderr
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	go cmd.Wait() // the error only says that the process was killed
	return &Process{rpc.NewClient(child{out, in})}, nil
}

// child is the connection to a worker process.
type child struct {
	io.Reader
	io.WriteCloser
}

// Call calls a method of the process's worker and returns its reply.
func Call[Reply any](p *Process, method string, args any) (reply Reply, err error) {
	if err = p.client.Call("Worker."+method, args, &reply); err != nil {
		err = fmt.Errorf("%s: %w", method, err)
	}
	return reply, err
}
