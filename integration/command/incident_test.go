package command

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	goredis9 "github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
)

// An operator runs the command against some servers.
type operator struct {
	t       *testing.T
	servers string
}

func (o operator) command(args ...string) *exec.Cmd {
	dir, err := buildCommand()
	suite.Must(o.t, err)
	cmd := exec.Command(dir+"/redlatch", args...)
	cmd.Env = append(os.Environ(), "REDLATCH_REDIS="+o.servers)
	return cmd
}

// until repeats a command until its output contains the text, and returns the lines of that output.
func (o operator) until(text string, args ...string) []string {
	o.t.Helper()
	for ctx := suite.Context(o.t); ; time.Sleep(50 * time.Millisecond) {
		out, err := o.command(args...).CombinedOutput()
		if strings.Contains(string(out), text) {
			return strings.Split(strings.TrimSpace(string(out)), "\n")
		}
		if ctx.Err() != nil {
			o.t.Fatalf("%.5q: got %.500q, %v, want %q", args, out, err, text)
		}
	}
}

// start starts a command, and returns a function that waits for its exit status.
func (o operator) start(args ...string) func() int {
	cmd := o.command(args...)
	suite.Must(o.t, cmd.Start())
	o.t.Cleanup(func() { cmd.Process.Kill(); cmd.Wait() })
	return func() int { cmd.Wait(); return cmd.ProcessState.ExitCode() }
}

// findAndBreak follows the section "A lock is stuck" of the operations page. The function set stores another lock.
func (o operator) findAndBreak(set func(name, value string) error) {
	const others = 1000
	for i := range others {
		suite.Must(o.t, set(fmt.Sprint("app:", i), "web-1/42/ABCDEFGHIJKLMNOPQRSTUVQ="))
	}
	hung := o.start("run", "app:report", "sleep", "600")
	o.until("held by", "status", "app:report")
	next := o.start("run", "app:report", "true")
	o.until("1. waiting", "status", "app:report")
	for _, column := range []string{"held", "waiting"} {
		lines := o.until("app:report", "list", "--sort", column, "app:")
		if row := strings.Fields(lines[1]); len(lines) != others+2 || row[0] != "app:report" || row[1] == "-" || row[3] != "1" {
			o.t.Errorf("--sort %s: got %d lines that begin with %q, want %d and app:report", column, len(lines), lines[:2], others+2)
		}
	}
	o.until("\n  app:report\n", "status", "app:r*")
	o.until("was released", "break", "--yes", "--now", "app:report")
	if hung, next := hung(), next(); hung != 75 || next != 0 {
		o.t.Errorf("got the exit statuses %d and %d, want 75 and 0", hung, next)
	}
}

func TestStuckLockOnThreeServers(t *testing.T) {
	suite.OnImages(t, suite.OldestAndNewest[:1], func(t *testing.T, g *servers.Group) {
		var clients []*goredis9.Client
		var addresses []string
		for _, s := range g.Nodes(t, 3) {
			c := goredis9.NewClient(&goredis9.Options{Addr: s.Addr(), ReadTimeout: time.Minute})
			app.CloseAfter(t, c)
			clients, addresses = append(clients, c), append(addresses, s.Addr())
		}
		hung := protocoltest.NewProxy(t, addresses[2])
		hung.Stop()
		operator{t, strings.Join(addresses, ",")}.findAndBreak(func(name, value string) error {
			return errors.Join(clients[0].Set(t.Context(), name, value, time.Hour).Err(), clients[1].Set(t.Context(), name, value, time.Hour).Err())
		})
		operator{t, strings.Join([]string{addresses[0], addresses[1], hung.Addr()}, ",")}.until("\napp:999 ", "list", "app:")
	})
}

func TestStuckLockOnACluster(t *testing.T) {
	suite.SkipIfShort(t)
	suite.OnImages(t, suite.OldestAndNewest[1:], func(t *testing.T, g *servers.Group) {
		nodes := g.Cluster(t, 3)
		seed := nodes[0].Addr()
		c := goredis9.NewClusterClient(&goredis9.ClusterOptions{Addrs: []string{seed}, ReadTimeout: time.Minute})
		app.CloseAfter(t, c)
		o := operator{t, "redis://" + seed + "?cluster=true"}
		o.findAndBreak(func(name, value string) error { return c.Set(t.Context(), name, value, time.Hour).Err() })

		// The lock "a" is on the last master, and "b" on the first one.
		hung, err := c.MasterForKey(t.Context(), "a")
		suite.Must(t, err)
		suite.Must(t, nodes[2].Pause())
		o.until("the master "+hung.Options().Addr+": no answer", "status", "a")
		o.until("b: free", "status", "a", "b")
		o.until(hung.Options().Addr, "list")
	})
}
