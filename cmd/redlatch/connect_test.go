package main

import (
	"bytes"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
	"github.com/spf13/pflag"

	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/quorum"
)

// Flags take precedence over environment variables. Contradictory settings are rejected, so that redlatch does not use
// the wrong servers.
func TestConnection(t *testing.T) {
	file := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(file, []byte("secret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	var none quorum.Rule // a placeholder for test cases that expect an error
	joint := quorum.Joint(0b001, 0b111)
	tests := []struct {
		environment, flags string
		want               string // the servers, or the error
		rule               quorum.Rule
	}{
		{"", "", "127.0.0.1:6379", quorum.Majority(0b1)},
		{"REDIS=a:1,b:1,c:1", "", "a:1 b:1 c:1", quorum.Majority(0b111)},
		{"REDIS=a:1", "--redis b:1", "b:1", quorum.Majority(0b1)},
		{"FROM=a:1 TO=a:1,b:1,c:1", "", "a:1 b:1 c:1", joint},
		{"REDIS=d:1", "--from a:1 --to a:1,b:1,c:1", "a:1 b:1 c:1", joint},
		{"FROM=a:1 TO=b:1", "--redis c:1", "c:1", quorum.Majority(0b1)},
		{"REDIS=redis://u:p@a:1", "", "a:1", quorum.Majority(0b1)},
		{"", "--password-file " + file, "127.0.0.1:6379", quorum.Majority(0b1)},

		{"REDIS=a:1 FROM=b:1 TO=c:1", "", "--redis cannot be combined with --from and --to: use only --redis, unless clients move to other servers", none},
		{"", "--redis a:1 --from b:1 --to c:1", "--redis cannot be combined with --from and --to: use only --redis, unless clients move to other servers", none},
		{"", "--from a:1", "--from and --to must be used together: name the old and the new servers", none},
		{"TO=a:1", "", "--from and --to must be used together: name the old and the new servers", none},
		{"", "--from a --to b:1", `--from, --to: invalid server "a": use host:port, such as localhost:6379`, none},
		{"", "--password-file " + file + ".not", "--password-file: open " + file + ".not: no such file or directory", none},
		{"", "--redis redis://u:p@a:1", "--redis: passwords on the command line are visible", none},
		{"", "--from redis://u:p@a:1 --to b:1", "--from, --to: passwords on the command line are visible", none},
		{"", "--redis rediss://a:1 --cacert " + file, "--redis: " + file + " contains no certificate in PEM format", none},
		{"", "--redis rediss://a:1 --cert " + file, "--redis: cannot use the client certificate", none},
	}
	for _, test := range tests {
		t.Run(test.environment+" "+test.flags, func(t *testing.T) {
			for _, variable := range strings.Fields(test.environment) {
				name, value, _ := strings.Cut(variable, "=")
				t.Setenv("REDLATCH_"+name, value)
			}
			var c connection
			flags := pflag.NewFlagSet("", pflag.ContinueOnError)
			c.add(flags)
			if err := flags.Parse(strings.Fields(test.flags)); err != nil {
				t.Fatal(err)
			}
			got, err := c.open()
			switch {
			case test.rule == none:
				if status, _ := statusOf(err); status != statusUsage || !strings.HasPrefix(err.Error(), test.want) {
					t.Errorf("got %v, want %s", err, test.want)
				}
			case err != nil:
				t.Error(err)
			default:
				defer got.Close()
				if names := strings.Join(got.Names(), " "); names != test.want || got.Rule() != test.rule {
					t.Errorf("got %s and %v, want %s and %v", names, got.Rule(), test.want, test.rule)
				}
			}
		})
	}
}

func TestNodeTimeout(t *testing.T) {
	const outOfRange = " is out of range: use 0.001 to 3600 seconds, or 0 for the default"
	for _, test := range []struct{ variable, flag, want string }{
		{"", "", "0s"},
		{"", "--node-timeout=0.4", "400ms"},
		{"1m30s", "", "1m30s"},
		{"soon", "--node-timeout=2", "2s"},
		{"2", "--node-timeout=0", "0s"},
		{"soon", "", `REDLATCH_NODE_TIMEOUT "soon": invalid duration: use 90 or 1m30s`},
		{"2", "--node-timeout=", `--node-timeout "": invalid duration: use 90 or 1m30s`},
		{"", "--node-timeout=-1", `--node-timeout "-1": invalid duration: use 90 or 1m30s`},
		{"", "--node-timeout=1us", `--node-timeout "1us"` + outOfRange},
		{"", "--node-timeout=5000", `--node-timeout "5000"` + outOfRange},
	} {
		t.Setenv("REDLATCH_NODE_TIMEOUT", test.variable)
		var c connection
		flags := pflag.NewFlagSet("", pflag.ContinueOnError)
		c.add(flags)
		if err := flags.Parse(strings.Fields(test.flag)); err != nil {
			t.Fatal(err)
		}
		opened, err := c.open()
		got := fmt.Sprint(err)
		if err == nil {
			got = opened.NodeTimeout().String()
			opened.Close()
		}
		if got != test.want {
			t.Errorf("variable %q, flag %q: got %s, want %s", test.variable, test.flag, got, test.want)
		}
	}
}

// Each subcommand rejects an invalid node timeout before it connects, and applies a valid one.
func TestNodeTimeoutOfSubcommands(t *testing.T) {
	for _, test := range []struct {
		args   string
		status int
	}{
		{"run -n night true", statusNoQuorum}, {"run -w 0.01 night true", statusNoQuorum}, {"status night", statusNoQuorum},
		{"break --yes night", statusNoQuorum}, {"check", statusFailure},
	} {
		server := miniredis.RunT(t)
		run := func(address, timeout string) (int, string) {
			var out bytes.Buffer
			args := slices.Insert(strings.Fields(test.args), 1, "--redis", address, "--node-timeout", timeout)
			return execute(t.Context(), args, &out, &out), out.String()
		}
		if status, out := run(server.Addr(), "soon"); status != statusUsage || server.TotalConnectionCount() > 0 {
			t.Errorf("%s: got status %d, %d connections and %q, want %d and none", test.args, status, server.TotalConnectionCount(), out, statusUsage)
		}
		hung := protocoltest.NewProxy(t, server.Addr())
		hung.Stop()
		if status, out := run(hung.Addr(), "50ms"); status != test.status || !strings.Contains(out, "no answer within 0.05s") {
			t.Errorf("%s: got status %d and %q, want %d and the node timeout", test.args, status, out, test.status)
		}
	}
}

// If redlatch starts another redlatch process, both use the same servers, even if flags have overridden environment
// variables.
func TestConnectionEnvironment(t *testing.T) {
	t.Setenv("REDLATCH_REDIS", "a:1")
	t.Setenv("REDLATCH_FROM", "a:1") // ignored, because --redis is set
	t.Setenv("REDLATCH_TO", "c:1")
	var c connection
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	c.add(flags)
	if err := flags.Parse([]string{"--redis", "b:1", "--cacert", "file", "--node-timeout", "2"}); err != nil {
		t.Fatal(err)
	}
	got := c.environment()
	slices.Sort(got)
	want := []string{"REDLATCH_CACERT=file", "REDLATCH_CERT=", "REDLATCH_FROM=", "REDLATCH_KEY=", "REDLATCH_NODE_TIMEOUT=2", "REDLATCH_PASSWORD_FILE=", "REDLATCH_REDIS=b:1", "REDLATCH_TO="}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// The environment that redlatch run passes to its command contains no password. If the command itself runs redlatch,
// that process still uses the same servers.
func TestWithoutPasswords(t *testing.T) {
	got := withoutPasswords([]string{
		"PASSWORD=other", "REDLATCH_REDIS=redis://app:secret@a:1,b:1", "REDLATCH_FROM=redis://:secret@a:1", "REDLATCH_TO=a:1",
		"REDLATCH_PASSWORD=secret", "REDLATCH_PASSWORD_FILE=file",
	})
	want := []string{"PASSWORD=other", "REDLATCH_REDIS=redis://app@a:1,b:1", "REDLATCH_FROM=redis://@a:1", "REDLATCH_TO=a:1", "REDLATCH_PASSWORD_FILE=file"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestSeconds(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"0": 0, "5": 5 * time.Second, "2.5": 2500 * time.Millisecond, "1m30s": 90 * time.Second, "1e3": 1000 * time.Second,
		"-1": -1, "-1s": -1, "": -1, "soon": -1, "NaN": -1, "Inf": -1, "1e30": -1,
	} {
		var s seconds
		if err := s.Set(text); (err != nil) != (want < 0) || err == nil && time.Duration(s) != want {
			t.Errorf("%q: got %v, %v, want %v", text, time.Duration(s), err, want)
		}
	}
}

// serve calls handle for each connection to the address until the test ends, and returns the actual address.
func serve(t *testing.T, network, address string, handle func(net.Conn)) string {
	t.Helper()
	listener, err := net.Listen(network, address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				handle(conn)
			}()
		}
	}()
	return listener.Addr().String()
}

// runSubcommand runs redlatch in a process of its own, with a node timeout that a busy machine does not reach.
func runSubcommand(t *testing.T, args string, environment ...string) (status int, stdout, stderr string) {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	var out, errOut strings.Builder
	cmd := exec.Command(self, slices.Insert(strings.Fields(args), 1, "--node-timeout=10")...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), environment...), &out, &errOut
	if err := cmd.Run(); cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return cmd.ProcessState.ExitCode(), out.String(), errOut.String()
}

// A machine can set the TLS variables for all its jobs, although some jobs use a Unix socket. The files are not read.
func TestTLSFlagsBesideSocket(t *testing.T) {
	t.Chdir(t.TempDir())
	server := miniredis.RunT(t).Addr()
	serve(t, "unix", "socket", func(client net.Conn) {
		if conn, err := net.Dial("tcp", server); err == nil {
			defer conn.Close()
			go io.Copy(client, conn)
			io.Copy(conn, client)
		}
	})
	path, err := filepath.Abs("socket")
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct{ environment, args, named string }{
		{"REDLATCH_CACERT=missing", "run -n --expiry 60 job true", "REDLATCH_CACERT"},
		{"REDLATCH_CERT=missing", "status --json job", "REDLATCH_CERT"},
		{"REDLATCH_KEY=missing", "list --json", "REDLATCH_KEY"},
		{"REDLATCH_CACERT=missing", "break --yes --json --cacert missing job", "--cacert"},
		{"REDLATCH_CACERT=missing", "check --json --cert missing", "REDLATCH_CACERT and --cert"},
	} {
		wantStatus, _, _ := runSubcommand(t, test.args, test.environment, "REDLATCH_REDIS=unix://"+path+"?tls=false")
		status, stdout, stderr := runSubcommand(t, test.args, test.environment, "REDLATCH_REDIS=unix://"+path)
		warning := "redlatch: warning: " + path + " does not use TLS, despite " + test.named + ": "
		if status != wantStatus || status > statusFailure || strings.Count(stderr, warning) != 1 {
			t.Errorf("%s: got status %d and %q, want success and %q once", test.args, status, stderr, warning)
		}
		if stdout != "" && !json.Valid([]byte(stdout)) {
			t.Errorf("%s: got the output %q, want JSON", test.args, stdout)
		}
	}
}

// If a server without TLS rejects the handshake, each subcommand names the setting that has turned TLS on.
func TestTLSFlagsWithPlainServer(t *testing.T) {
	t.Chdir(t.TempDir())
	authority := httptest.NewTLSServer(nil)
	authority.Close()
	if err := os.WriteFile("ca", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: authority.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	closes := serve(t, "tcp", "127.0.0.1:0", func(net.Conn) {})
	replies := serve(t, "tcp", "127.0.0.1:0", func(conn net.Conn) {
		io.WriteString(conn, "-ERR Protocol error\r\n")
		io.Copy(io.Discard, conn)
	})
	for _, server := range []string{closes, replies} {
		for _, test := range []struct{ scheme, flag, remedy string }{
			{"", "", "remove REDLATCH_CACERT to turn TLS off, or use the server's TLS port, or redis://host:port?tls=false"},
			{"", "--cacert=ca", "remove --cacert to turn TLS off"},
			{"rediss://", "", "use its TLS port, or redis://host:port?tls=false"},
		} {
			for _, format := range []string{"run %s -n --expiry 60 job true", "status %s job", "list %s", "break %s --yes job", "check %s"} {
				args := fmt.Sprintf(format, test.flag)
				status, stdout, stderr := runSubcommand(t, args, "REDLATCH_CACERT=ca", "REDLATCH_REDIS="+test.scheme+server)
				if text := strings.Join(strings.Fields(stdout+stderr), " "); status == 0 || !strings.Contains(text, test.remedy) {
					t.Errorf("%s: got status %d and %q, want a failure and %q", args, status, text, test.remedy)
				}
			}
		}
	}
}
