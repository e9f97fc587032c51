package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
	"github.com/spf13/pflag"

	"github.com/redlatch/redlatch/pool/pooltest"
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
		hung := pooltest.NewProxy(t, server.Addr())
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
