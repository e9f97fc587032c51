package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"

	"github.com/redlatch/redlatch/cmd/redlatch/internal/servers"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
)

// If this environment variable is set, the test program runs as a replica of the demo, or as the parent process of
// replicas.
const roleVariable = "REDLATCH_TEST_ROLE"

func TestMain(m *testing.M) {
	var err error
	switch os.Getenv(roleVariable) {
	case "":
		os.Exit(m.Run())
	case "replica":
		LeaveSignalsToParent()
		take, done := AcquireOn(configurationOf(os.Args[1]), os.Args[2])
		err = Replica(os.Stdin, os.Stdout, take)
		done()
	case "replica without a lock":
		err = Replica(os.Stdin, os.Stdout, noLock)
	case "replica that dies":
		os.Stderr.WriteString("no end of line")
		err = Replica(os.Stdin, os.Stdout, func(context.Context) (time.Time, func() error, error) {
			return time.Now().Add(time.Hour), func() error { os.Exit(3); return nil }, nil
		})
	case "replica that sends garbage":
		fmt.Println("hello")
		_, err = io.Copy(io.Discard, os.Stdin)
	case "replica that ends":
	case "parent":
		c := config(2, "replica").withServers(os.Args[1])
		c.Out = os.Stdout
		command := c.Replica
		c.Replica = func(number int, addrs []string, lock string) (*exec.Cmd, error) {
			cmd, err := command(number, addrs, lock)
			cmd.ExtraFiles = []*os.File{os.NewFile(3, "held")}
			return cmd, err
		}
		err = Run(context.Background(), c)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

func noLock(context.Context) (time.Time, func() error, error) {
	return time.Now().Add(time.Hour), func() error { return nil }, nil
}

// commandWithRole returns a command that runs this program in the given role.
func commandWithRole(role string, args ...string) *exec.Cmd {
	cmd := exec.Command(os.Args[0], args...)
	// Without this setting, a program that is built with the race detector waits for a second before it exits.
	cmd.Env = append(os.Environ(), roleVariable+"="+role, "GORACE=atexit_sleep_ms=0")
	return cmd
}

// config returns a Config with replicas of the given role and one embedded server. The demo runs for an hour unless the
// test ends it.
func config(replicas int, role string) Config {
	return Config{
		Replicas: replicas,
		Nodes:    1,
		For:      time.Hour,
		Replica: func(_ int, addrs []string, lock string) (*exec.Cmd, error) {
			return commandWithRole(role, strings.Join(addrs, ","), lock), nil
		},
		Err: io.Discard,
	}
}

// configurationOf returns a configuration with the listed servers, which must be running.
func configurationOf(list string) *servers.Configuration {
	c, err := servers.New(list, servers.Access{})
	if err != nil {
		panic(err)
	}
	return c
}

// withServers returns a copy of c that uses the listed servers, which must be running.
func (c Config) withServers(list string) Config {
	replica := c.Replica
	c.Servers = configurationOf(list)
	c.Replica = func(number int, _ []string, lock string) (*exec.Cmd, error) {
		return replica(number, []string{list}, lock)
	}
	return c
}

// A watchedWriter stores the text that is written to it. After each Write, it calls onWrite with all text so far.
type watchedWriter struct {
	strings.Builder
	onWrite func(text string)
}

func (w *watchedWriter) Write(p []byte) (int, error) {
	n, err := w.Builder.Write(p)
	w.onWrite(w.String())
	return n, err
}

// allAcquired reports whether each replica has acquired the lock, according to the output of a demo.
func allAcquired(text string, replicas int) bool {
	for i := range replicas {
		if !strings.Contains(text, fmt.Sprintf("replica %d acquired", i+1)) {
			return false
		}
	}
	return true
}

// textAfter returns the part of text that follows mark, or "" if text does not contain mark.
func textAfter(text, mark string) string {
	_, rest, _ := strings.Cut(text, mark)
	return rest
}

// newTrigger returns a channel for a schedule, and a function that sends a value to this channel. Only the first call
// of the function has an effect.
func newTrigger() (<-chan time.Time, func()) {
	c := make(chan time.Time, 1)
	triggered := false
	return c, func() {
		if !triggered {
			triggered = true
			c <- time.Time{}
		}
	}
}

func TestDemo(t *testing.T) {
	const replicas = 4
	c := config(replicas, "replica")
	end, finish := newTrigger()
	c.schedule = &schedule{end: end}
	out := &watchedWriter{onWrite: func(text string) {
		if allAcquired(text, replicas) {
			finish()
		}
	}}
	c.Out = out
	if err := Run(t.Context(), c); err != nil {
		t.Error(err)
	}
	if !strings.Contains(out.String(), "overlaps: 0") {
		t.Errorf("got\n%s\nwant no overlaps", out)
	}
}

func TestDemoWithOneServerOfThreeStopped(t *testing.T) {
	const replicas = 3
	c := config(replicas, "replica")
	c.Nodes = 3
	end, finish := newTrigger()
	down, stop := newTrigger()
	up, start := newTrigger()
	c.schedule = &schedule{down: down, up: up, end: end}
	out := &watchedWriter{onWrite: func(text string) {
		if allAcquired(text, replicas) {
			stop()
		}
		if allAcquired(textAfter(text, "stopped: 2 of 3 servers still run\n"), replicas) {
			start()
		}
		if allAcquired(textAfter(text, "started again, with its data\n"), replicas) {
			finish()
		}
	}}
	c.Out = out
	if err := Run(t.Context(), c); err != nil {
		t.Error(err)
	}
	if !strings.Contains(out.String(), "overlaps: 0") {
		t.Errorf("got\n%s\nwant no overlaps", out)
	}
}

func TestDemoDetectsOverlaps(t *testing.T) {
	c := config(3, "replica without a lock")
	end, finish := newTrigger()
	c.schedule = &schedule{end: end}
	out := &watchedWriter{onWrite: func(text string) {
		if strings.Contains(text, "OVERLAP: ") {
			finish()
		}
	}}
	c.Out = out
	err := Run(t.Context(), c)
	if err == nil || !strings.Contains(err.Error(), "two replicas held the lock at the same time") {
		t.Errorf("got %v, want an error about two holders", err)
	}
	if text := out.String(); strings.Contains(text, "overlaps: 0") || !strings.Contains(text, "overlaps: ") {
		t.Errorf("got\n%s\nwant overlaps", text)
	}
}

func TestDemoInterrupted(t *testing.T) {
	server := miniredis.RunT(t)
	ctx, cancel := context.WithCancelCause(t.Context())
	interrupted := errors.New("interrupted")
	const replicas = 3
	c := config(replicas, "replica").withServers(server.Addr())
	var started []*exec.Cmd
	command := c.Replica
	c.Replica = func(number int, addrs []string, lock string) (*exec.Cmd, error) {
		cmd, err := command(number, addrs, lock)
		started = append(started, cmd)
		return cmd, err
	}
	out := &watchedWriter{onWrite: func(text string) {
		if allAcquired(text, replicas) {
			cancel(interrupted)
		}
	}}
	c.Out = out
	if err := Run(ctx, c); err != interrupted {
		t.Errorf("got %v, want %v", err, interrupted)
	}
	if !strings.Contains(out.String(), "overlaps: 0") {
		t.Errorf("got\n%s\nwant a summary", out)
	}
	for i, cmd := range started {
		if cmd.ProcessState == nil || !cmd.ProcessState.Success() {
			t.Errorf("got %v for replica %d, want success", cmd.ProcessState, i+1)
		}
	}
	wantNoKeys(t, server.Keys())
}

func TestDemoEndsEmbeddedServers(t *testing.T) {
	c := config(1, "replica")
	end, finish := newTrigger()
	c.schedule = &schedule{end: end}
	var addr string
	command := c.Replica
	c.Replica = func(number int, addrs []string, lock string) (*exec.Cmd, error) {
		addr = addrs[0]
		return command(number, addrs, lock)
	}
	c.Out = &watchedWriter{onWrite: func(text string) {
		if allAcquired(text, 1) {
			finish()
		}
	}}
	if err := Run(t.Context(), c); err != nil {
		t.Error(err)
	}
	if conn, err := net.Dial("tcp", addr); err == nil {
		conn.Close()
		t.Errorf("the server on %s still accepts connections", addr)
	}
}

func TestDemoReportsReplicasThatFail(t *testing.T) {
	for role, want := range map[string]string{
		"replica that dies":          "the process has failed: exit status 3",
		"replica that sends garbage": "the process has sent an invalid message",
		"replica that ends":          "the process has exited too early",
	} {
		t.Run(role, func(t *testing.T) {
			c := config(1, role)
			out, stderr := new(strings.Builder), new(strings.Builder)
			c.Out, c.Err = out, stderr
			err := Run(t.Context(), c) // returns when all replicas have ended
			if err == nil || !strings.Contains(err.Error(), "replica 1: "+want) {
				t.Errorf("got %v, want an error that contains: %s", err, want)
			}
			if !strings.Contains(out.String(), "replica 1: "+want) {
				t.Errorf("got\n%s\nwant text that contains: %s", out, want)
			}
			if got := stderr.String(); role == "replica that dies" && got != "replica 1: no end of line\n" {
				t.Errorf("got %q on stderr, want the line of the replica", got)
			}
		})
	}
}

func TestDemoWithReplicasThatCannotStart(t *testing.T) {
	c := config(3, "replica")
	command := c.Replica
	var first *exec.Cmd
	c.Replica = func(number int, addrs []string, lock string) (*exec.Cmd, error) {
		if number == 2 {
			return exec.Command("/nonexistent/redlatch"), nil
		}
		cmd, err := command(number, addrs, lock)
		first = cmd
		return cmd, err
	}
	c.Out = io.Discard
	err := Run(t.Context(), c)
	if err == nil || !strings.HasPrefix(err.Error(), "cannot start replica 2: ") {
		t.Errorf("got %v, want an error about replica 2", err)
	}
	if first.ProcessState == nil {
		t.Error("replica 1 still runs")
	}
}

func TestDemoWithUnreachableServer(t *testing.T) {
	addr := protocoltest.UnusedAddr(t)
	c := config(1, "replica").withServers(addr)
	c.Out = io.Discard
	err := Run(t.Context(), c)
	if err == nil || !strings.Contains(err.Error(), addr) || !strings.Contains(err.Error(), "correct --redis") {
		t.Errorf("got %v, want the address of the server and a hint about --redis", err)
	}
}

// If the parent process is killed, the replicas release the lock and end. To wait for them, the test reads from a pipe
// whose write end stays open until the last replica has exited.
func TestReplicasEndWithParent(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("processes cannot inherit a pipe on Windows")
	}
	server := miniredis.RunT(t)
	alive, held, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer alive.Close()
	parent := commandWithRole("parent", server.Addr())
	parent.ExtraFiles = []*os.File{held}
	stdout, err := parent.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := parent.Start(); err != nil {
		t.Fatal(err)
	}
	held.Close()
	out := &watchedWriter{onWrite: func(text string) {
		if allAcquired(text, 2) {
			parent.Process.Kill()
		}
	}}
	io.Copy(out, stdout)
	parent.Wait()
	if text, err := io.ReadAll(alive); err != nil || len(text) > 0 {
		t.Errorf("got %q, %v, want no output", text, err)
	}
	wantNoKeys(t, server.Keys())
}

// wantNoKeys checks that none of the keys belongs to a lock. It ignores the keys that record the configurations of
// clients, because those keys expire on their own.
func wantNoKeys(t *testing.T, keys []string) {
	t.Helper()
	keys = slices.DeleteFunc(keys, func(key string) bool {
		return key == "{redlatch}:node" || key == "{redlatch}:configurations"
	})
	if len(keys) > 0 {
		t.Errorf("got keys %q, want none", keys)
	}
}
