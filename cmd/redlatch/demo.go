package main

import (
	"io"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/redlatch/redlatch/cmd/redlatch/internal/demo"
	"github.com/redlatch/redlatch/cmd/redlatch/internal/servers"
)

const (
	minDuration          = time.Second
	defaultDuration      = 5 * time.Second
	defaultDurationNodes = 8 * time.Second // with --nodes, the demo needs time to stop a server and start it again
)

// demoFlags contains the values of the flags of redlatch demo.
type demoFlags struct {
	replicas int
	nodes    int
	duration seconds
	connection

	nodesChanged, durationChanged bool
}

func newDemo() *cobra.Command {
	f := demoFlags{replicas: 4, nodes: 1}
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "Show how several processes hold one lock in turn",
		Long: `Demo starts several processes, called replicas, which hold one lock in turn. It
shows when each replica holds the lock. You do not need a server.

Demo starts a server that is compatible with Redis, on a free port of 127.0.0.1.
With --nodes 3, it starts three servers, and a majority of them must grant the
lock. During the demo, it stops one of them for a while, and the replicas
continue. With --redis, the replicas use your own servers. Demo ignores the
variable REDLATCH_REDIS.

Demo also checks that no two replicas hold the lock at the same time. For this
check, each replica reports the beginning and the end of its turns to demo, and
waits for a confirmation.

In a terminal, demo draws the turns. Otherwise, it prints one line for each
event. Set NO_COLOR to turn colours off. Ctrl-C ends the demo early.

The exit status is 1 if two replicas held the lock at the same time, if a
replica failed, or if no replica acquired the lock. It is 64 for invalid flags
or arguments, and 130 after Ctrl-C. Otherwise it is 0.`,
		Example: `  redlatch demo
  redlatch demo --replicas 10 --for 20
  redlatch demo --nodes 3
  redlatch demo --redis localhost:6379
  redlatch demo | grep 'replica 2'`,
		Args: noArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			f.nodesChanged = cmd.Flags().Changed("nodes")
			f.durationChanged = cmd.Flags().Changed("for")
			config, err := f.config()
			if err != nil {
				return err
			}
			if config.Servers != nil {
				defer config.Servers.Close()
			}
			config.Out, config.Err = cmd.OutOrStdout(), cmd.ErrOrStderr()
			return demo.Run(cmd.Context(), config)
		},
	}
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.Var(&integer{&f.replicas, 1, 26}, "replicas", "the `number` of replicas, from 1 to 26")
	flags.Var(&f.duration, "for", "end the demo after this many `seconds`, at least 1 (default 5, or 8 with --nodes)")
	flags.Var(&integer{&f.nodes, 1, 9}, "nodes", "the `number` of servers that the demo starts, from 1 to 9")
	f.connection.add(flags)
	flags.Lookup("redis").Usage = "use your own Redis or Valkey `servers`, separated by commas"
	return cmd
}

// config returns the configuration that the flags describe. If the flags are invalid, the error is a *usageError.
func (f demoFlags) config() (demo.Config, error) {
	switch {
	case f.nodesChanged && f.hasServerFlag():
		return demo.Config{}, usageErrorf("--nodes cannot be combined with --redis: --nodes starts new servers, and --redis uses your own")
	case f.durationChanged && time.Duration(f.duration) < minDuration:
		return demo.Config{}, usageErrorf("--for %v is too short: use --for 1", &f.duration)
	}
	c := demo.Config{Replicas: f.replicas, Nodes: f.nodes, For: defaultDuration, Replica: f.replicaCommand}
	switch {
	case f.durationChanged:
		c.For = time.Duration(f.duration)
	case f.nodes > 1:
		c.For = defaultDurationNodes
	}
	timeout, err := f.nodeTimeout()
	if err != nil {
		return demo.Config{}, err
	}
	c.Patience = servers.Patience(timeout)
	if !f.hasServerFlag() { // without --redis, --from or --to, start embedded servers and ignore those in the environment
		for _, flag := range []string{"password-file", "cacert", "cert", "key"} {
			if f.flags.Changed(flag) {
				f.warn("--" + flag + " is ignored without --redis, because demo starts its own servers")
			}
		}
		return c, nil
	}
	c.Servers, err = f.open()
	return c, err
}

// replicaSubcommand is the hidden subcommand that runs one replica of the demo.
const replicaSubcommand = "demo-replica"

// replicaCommand returns the command that runs one replica. The command reads the addresses of the servers from
// environment variables. Command-line arguments would be visible to all users of the machine.
func (f demoFlags) replicaCommand(number int, embedded []string, lock string) (*exec.Cmd, error) {
	self, err := ownProgram()
	if err != nil {
		return nil, err
	}
	cmd := exec.Command(self, replicaSubcommand, "--number", strconv.Itoa(number), "--lock", lock)
	cmd.Env = append(os.Environ(), f.environment()...)
	if embedded != nil {
		cmd.Env = append(cmd.Env, "REDLATCH_REDIS="+strings.Join(embedded, ","), "REDLATCH_FROM=", "REDLATCH_TO=", "REDLATCH_PASSWORD=", "REDLATCH_PASSWORD_FILE=",
			"REDLATCH_CACERT=", "REDLATCH_CERT=", "REDLATCH_KEY=")
	}
	return cmd, nil
}

func newDemoReplica() *cobra.Command {
	var c connection
	var lock string
	cmd := &cobra.Command{
		Use:    replicaSubcommand,
		Short:  "Run one replica of the demo",
		Hidden: true,
		Args:   noArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cmd.Flags().SetOutput(io.Discard) // the demo has printed the warnings
			configuration, err := c.open()
			if err != nil {
				return err
			}
			defer configuration.Close()
			demo.LeaveSignalsToParent()
			acquire, done := demo.AcquireOn(configuration, lock)
			defer done()
			return demo.Replica(cmd.InOrStdin(), cmd.OutOrStdout(), acquire)
		},
	}
	cmd.Flags().Int("number", 0, "the number of the replica")
	cmd.Flags().StringVar(&lock, "lock", "", "the name of the lock")
	c.add(cmd.Flags())
	return cmd
}
