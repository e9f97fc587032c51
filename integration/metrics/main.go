// Command metrics runs an example service with several replicas, and exports metrics of its locks to Prometheus. See
// --help.
package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	"github.com/alicebob/miniredis/v2"
	"golang.org/x/sync/errgroup"
)

const about = `This command starts three Redis servers, and three replicas of a service that use locks on them. Each
replica exports metrics of its locks to Prometheus, on the ports 9464 to 9466. Once a minute, one
server stops for ten seconds. Ctrl-C ends the command.

To collect the metrics and evaluate the alerts, run Prometheus in the root of the repository:

    prometheus --config.file=integration/metrics/prometheus.yml --storage.tsdb.path=bin/prometheus

Prometheus shows the metrics and the alerts at http://127.0.0.1:9090.
For a dashboard, import integration/metrics/dashboard.json into Grafana.
`

const (
	replicas  = 3
	nodes     = 3
	firstPort = 9464 // must match prometheus.yml
)

func main() {
	address := flag.String("replica", "", "run one replica, which exports its metrics at this `address`; the arguments are the addresses of the servers")
	flag.Usage = func() { fmt.Fprint(flag.CommandLine.Output(), about) }
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	run := start
	if *address != "" {
		run = func(ctx context.Context) error { return replica(ctx, *address, flag.Args()) }
	}
	if err := run(ctx); err != nil {
		log.Fatal(err)
	}
}

// replica runs one replica of the service until ctx is done or the parent process ends.
func replica(ctx context.Context, address string, servers []string) error {
	ctx, stop := context.WithCancel(ctx)
	go func() {
		io.Copy(io.Discard, os.Stdin)
		stop()
	}()
	s, err := newService(servers...)
	if err != nil {
		return err
	}
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	go http.Serve(listener, s.metrics)
	s.work(ctx)
	ended, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	return s.locker.Close(ended)
}

// start starts the servers and the replicas. When ctx is done, start waits until all replicas have ended, and returns.
func start(ctx context.Context) error {
	var servers []string
	var first *miniredis.Miniredis
	for range nodes {
		server := miniredis.NewMiniRedis()
		server.ClockTTL(true) // otherwise keys would never expire
		if err := server.StartAddr("127.0.0.1:0"); err != nil {
			return err
		}
		defer server.Close()
		first = cmp.Or(first, server)
		servers = append(servers, server.Addr())
	}
	all, ctx := errgroup.WithContext(ctx)
	for i := range replicas {
		address := net.JoinHostPort("127.0.0.1", strconv.Itoa(firstPort+i))
		fmt.Printf("replica %d: http://%s/metrics\n", i+1, address)
		all.Go(func() error { return process(ctx, address, servers) })
	}
	all.Go(func() error { return outages(ctx, first, servers[0]) })
	return all.Wait()
}

// process runs a replica in a separate process until ctx is done.
func process(ctx context.Context, address string, servers []string) error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, program, append([]string{"-replica", address}, servers...)...)
	cmd.Stderr = os.Stderr
	stdin, err := cmd.StdinPipe() // the system closes this pipe when this process ends
	if err != nil {
		return err
	}
	cmd.Cancel, cmd.WaitDelay = stdin.Close, 3*time.Second
	if err := cmd.Run(); ctx.Err() == nil {
		return fmt.Errorf("the replica at %s has ended: %w", address, err)
	}
	return nil
}

// The function outages stops the server for ten seconds every minute, until ctx is done.
func outages(ctx context.Context, server *miniredis.Miniredis, address string) error {
	for sleep(ctx, 50*time.Second) == nil {
		server.Close()
		sleep(ctx, 10*time.Second)
		if err := server.StartAddr(address); err != nil {
			return err
		}
	}
	return nil
}
