// Package rig starts and ends the programs behind make bench and make parity. Both programs take their clients and lock
// libraries from package peer, and their requests from package workload.
package rig

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/redlatch/redlatch/integration/lab/internal/process"
	"github.com/redlatch/redlatch/integration/servers"
)

const (
	// Image is the Docker image of the servers.
	Image = "redis:7.0"

	// Lifetime is the time after which a later run can remove the containers of a program that has crashed.
	Lifetime = time.Hour

	// guardVariable is the name of an environment variable that makes a program run as a cleanup process. That process
	// removes the containers if the benchmark crashes. See servers.Engine.Guard.
	guardVariable = "REDLATCH_BENCH_GUARD"
)

// Main runs a program as a cleanup process, as a worker process, or as the benchmark itself. The benchmark calls parse,
// which must print its own errors, and then run. A signal cancels the context of run. After an error, Main exits with
// the status 2 for parse, and otherwise with the status 1.
func Main[Worker, Settings any](name string, worker *Worker, parse func([]string, io.Writer) (Settings, error), run func(context.Context, Settings) error) {
	if os.Getenv(guardVariable) != "" {
		exitIf(name, servers.KeepGuard(os.Args[1]))
		return
	}
	process.ServeIfWorker(worker)
	settings, err := parse(os.Args[1:], os.Stderr)
	if errors.Is(err, flag.ErrHelp) {
		return
	}
	if err != nil {
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	exitIf(name, run(ctx, settings))
}

func exitIf(name string, err error) {
	if err != nil {
		fmt.Fprintf(os.Stderr, "%s: %v\n", name, err)
		os.Exit(1)
	}
}

// WithEngine calls measure with a Docker engine that has the given images and offers the host network. It then removes
// the containers that measure has started. The program must have been started by [Main].
func WithEngine(images []string, measure func(*servers.Engine) error) (err error) {
	engine, err := servers.Find(Lifetime)
	if err != nil {
		return err
	}
	if err := engine.Need(images...); err != nil {
		return err
	}
	stopGuard, err := engine.Guard(guardVariable + "=1")
	if err != nil {
		return err
	}
	defer func() {
		_, _, closeErr := engine.Close()
		err = errors.Join(err, closeErr, stopGuard())
	}()
	if err := engine.CheckHostNetwork(images[0]); err != nil {
		return err
	}
	return measure(engine)
}
