package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
	"unicode"

	"github.com/alicebob/miniredis/v2"
	"github.com/spf13/pflag"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool/memory"
)

// TestMain runs the test program as the redlatch command if its first argument is a subcommand (go test passes only
// flags). This lets tests start redlatch as a separate process. Redlatch itself starts the test program as its
// watchdog, and as a replica of the demo.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && !strings.HasPrefix(os.Args[1], "-") {
		main()
	}
	// Without this setting, a program that is built with the race detector waits for a second before it exits.
	os.Setenv("GORACE", "atexit_sleep_ms=0")
	if signal.Ignored(syscall.SIGHUP) { // as below nohup; the programs of the tests would inherit that
		signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP)
	}
	os.Exit(m.Run())
}

func TestUsage(t *testing.T) {
	tests := []struct {
		args string
		want string // the first line of stderr
	}{
		{"locksmith", `unknown command "locksmith" for "redlatch"`},
		{"--port", "unknown flag: --port"},
		{"demo now", `unexpected argument "now": redlatch demo takes only flags`},
		{"demo --port 1", "unknown flag: --port"},
		{"demo --replicas 0", `invalid argument "0" for "--replicas" flag: use a number from 1 to 26`},
		{"demo --replicas 27", `invalid argument "27" for "--replicas" flag: use a number from 1 to 26`},
		{"demo --replicas many", `invalid argument "many" for "--replicas" flag: use a number from 1 to 26`},
		{"demo --nodes 0", `invalid argument "0" for "--nodes" flag: use a number from 1 to 9`},
		{"demo --nodes 10", `invalid argument "10" for "--nodes" flag: use a number from 1 to 9`},
		{"demo --nodes 1 --redis localhost:6379", "--nodes cannot be combined with --redis: --nodes starts new servers, and --redis uses your own"},
		{"demo --redis localhost", `--redis: invalid server "localhost": use host:port, such as localhost:6379`},
		{"demo --redis=", "--redis: missing server: use host:port, such as localhost:6379"},
		{"demo --redis a:1,a:1", "--redis: a:1 is listed twice: list each server once"},
		{"demo --for 999ms", "--for 0.999 is too short: use --for 1"},
		{"demo --for -5s", `invalid argument "-5s" for "--for" flag: invalid duration: use 90 or 1m30s`},
		{"status", "missing name of the lock: use redlatch status NAME, or redlatch list for all locks"},
		{"list a b", "list takes one prefix: if it contains *, quote it, as in redlatch list 'app:*'"},
		{"list --sort age", `invalid column "age" for --sort: use name, held or waiting`},
		{"break", "break takes the name of one lock: use redlatch break NAME"},
		{"break a b", "break takes the name of one lock: use redlatch break NAME"},
		{"run", "missing name of the lock: use redlatch run NAME -- COMMAND"},
		{"run a", "missing command: use redlatch run a -- COMMAND"},
		{"run a --", "missing command: use redlatch run a -- COMMAND"},
		{"run a -c b c", `unexpected argument "c": -c takes the whole command, so quote it`},
		{"run -E 256 a b", `invalid argument "256" for "-E, --conflict-exit-code" flag: use a number from 0 to 255`},
		{"run -w soon a b", `invalid argument "soon" for "-w, --wait" flag: invalid duration: use 90 or 1m30s`},
		{"run a --wait -1 b", `invalid argument "-1" for "-w, --wait" flag: invalid duration: use 90 or 1m30s`},
		{"run a --port b", "unknown flag: --port"},
		{"run --expiry 0 a true", "--expiry 0 is too short: use --expiry 30"},
		{"run --redis a:1 --expiry 3 --grace 3 a true", "--expiry 3 is too short for --grace 3: use --expiry 7"},
		{"run --restart-guard 5 a true", "--restart-guard 5 is shorter than --expiry 30: use --restart-guard 30, and more if a server has replicas"},
		{"check --restart-guard 5", "--restart-guard 5 is shorter than --expiry 30: use --restart-guard 30, and more if a server has replicas"},
		{"run --start-delay 16 a true", "--start-delay 16 is shorter than --expiry 30: shorten --expiry, or use --start-delay 30, and more if a server has replicas"},
		{"check --start-delay 1m --expiry 90", "--start-delay 60 is shorter than --expiry 90: shorten --expiry, or use --start-delay 90, and more if a server has replicas"},
		{"run --start-delay -1 a true", `invalid argument "-1" for "--start-delay" flag: invalid duration: use 90 or 1m30s`},
		{"run --redis a:1 --node-timeout 10 a true", "--expiry 30 is too short for --grace 5 and --node-timeout 10: use --expiry 51"},
		{"check --node-timeout 31", "--node-timeout 31 is longer than --expiry 30: use --node-timeout 30"},
		{"demo --node-timeout soon", `--node-timeout "soon": invalid duration: use 90 or 1m30s`},
		{"manual", "missing directory: use redlatch manual DIRECTORY"},
		{replicaSubcommand + " --redis a", `--redis: invalid server "a": use host:port, such as localhost:6379`},
	}
	for _, test := range tests {
		var out, errOut bytes.Buffer
		status := execute(t.Context(), strings.Fields(test.args), &out, &errOut)
		got, _, _ := strings.Cut(errOut.String(), "\n")
		if want := "redlatch: " + test.want; status != statusUsage || got != want || out.Len() > 0 {
			t.Errorf("%s: got status %d, %q and %q, want %d, %q and nothing", test.args, status, got, &out, statusUsage, want)
		}
	}
}

// The commands that change locks reject the same lock names as the library. These commands check the name before they
// connect to a server. Only break makes an exception: see allowReservedName.
func TestInvalidNames(t *testing.T) {
	names := []string{"night", "night{", "}", "{user}:night", "{redlatch}:guard", strings.Repeat("n", 1025)}
	for _, name := range names {
		for _, test := range []struct {
			args    []string
			options []redlatch.Option
		}{
			{[]string{"run", "-n", name, "true"}, []redlatch.Option{redlatch.WithFence()}},
			{[]string{"break", "--yes", "--now", name}, nil},
		} {
			rejected := errors.Is(redlatch.New(memory.New()).NewMutex(name, test.options...).TryLock(t.Context()), redlatch.ErrConfig)
			server := miniredis.RunT(t)
			server.Set(name, "another client")
			server.SetTTL(name, time.Hour)
			t.Setenv("REDLATCH_REDIS", server.Addr())
			status := execute(t.Context(), test.args, io.Discard, io.Discard)
			if connected := server.TotalConnectionCount() > 0; (status == statusUsage) != rejected || connected && rejected {
				t.Errorf("%.40q: got status %d and connected %v, but the library rejects the name: %v", test.args, status, connected, rejected)
			}
		}
	}
}

func TestConfig(t *testing.T) {
	f := demoFlags{replicas: 4, nodes: 3, duration: seconds(defaultDuration)}
	f.add(pflag.NewFlagSet("", pflag.PanicOnError))
	c, err := f.config()
	if err != nil || c.Replicas != 4 || c.Nodes != 3 || c.For != defaultDurationNodes || c.Servers != nil {
		t.Errorf("got %+v, %v, want 4 replicas on 3 nodes for %v", c, err, defaultDurationNodes)
	}
	f.durationChanged = true
	if c, err := f.config(); err != nil || c.For != defaultDuration {
		t.Errorf("got %v, %v, want %v", c.For, err, defaultDuration)
	}
	f.flags.Set("redis", "a:1,b:2")
	if c, err := f.config(); err != nil || !slices.Equal(c.Servers.Names(), []string{"a:1", "b:2"}) {
		t.Errorf("got %+v, %v, want the servers a:1 and b:2", c, err)
	}
}

func TestHelp(t *testing.T) {
	for _, args := range []string{"", "--help", "demo --help"} {
		var out, errOut bytes.Buffer
		status := execute(t.Context(), strings.Fields(args), &out, &errOut)
		if status != 0 || errOut.Len() > 0 || !strings.Contains(out.String(), "redlatch demo") || strings.Contains(out.String(), replicaSubcommand) {
			t.Errorf("%s: got status %d, %q and\n%s", args, status, &errOut, &out)
		}
	}
}

// The help of each command fits into a terminal of 80 columns. It begins with a short paragraph and the examples.
func TestHelpLayout(t *testing.T) {
	for _, cmd := range newRoot().Commands() {
		var out bytes.Buffer
		execute(t.Context(), []string{cmd.Name(), "--help"}, &out, io.Discard)
		for line := range strings.Lines(out.String()) {
			if width := len([]rune(line)) - 1; width > 80 {
				t.Errorf("redlatch %s --help: got a line of %d columns, want at most 80: %s", cmd.Name(), width, line)
			}
		}
		if before, _, _ := strings.Cut(out.String(), "Examples:\n"); cmd.HasExample() && strings.Count(before, "\n") > 5 {
			t.Errorf("redlatch %s --help: got these lines before the examples, want fewer:\n%s", cmd.Name(), before)
		}
	}
}

// No command prints the Go library's identifiers. In errors and reports, commands name their flags instead of the
// library's options.
func TestOutputWithoutGoNames(t *testing.T) {
	names := regexp.MustCompile(`\bWith[A-Z]|Locker|Mutex|\bcontext\b`)
	for _, message := range []string{"", "NOPERM no", "NOAUTH no", "ERR unknown command", "MOVED 1 b:1"} {
		server := miniredis.RunT(t)
		server.SetError(message)
		t.Setenv("REDLATCH_REDIS", server.Addr())
		for _, args := range []string{
			"status night", "check", "check --json night", "check --restart-guard 60 night", "break --yes night", "run -n -v night true",
			"run -n --restart-guard 60 night true", "run -n --max-hold 0.01 night sleep 60", "check --start-delay 60 night",
		} {
			var out bytes.Buffer
			execute(t.Context(), strings.Fields(args), &out, &out)
			if found := names.FindString(out.String()); found != "" {
				t.Errorf("%s: got output with %s:\n%s", args, found, &out)
			}
		}
	}
}

func TestVersion(t *testing.T) {
	var out, errOut bytes.Buffer
	if status := execute(t.Context(), []string{"version", "--json"}, &out, &errOut); status != 0 || !strings.Contains(out.String(), `"version":`) {
		t.Errorf("got status %d, %q and %q", status, &out, &errOut)
	}
}

// Every command has a manual page, except the hidden commands.
func TestManual(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "man1")
	var out, errOut bytes.Buffer
	if status := execute(t.Context(), []string{"manual", dir}, &out, &errOut); status != 0 {
		t.Fatalf("got status %d and %q", status, &errOut)
	}
	for name, want := range map[string]bool{"-run": true, "-status": true, "-check": true, "-break": true, "-demo": true, "": true, "-watchdog": false, "-" + replicaSubcommand: false} {
		text, err := os.ReadFile(filepath.Join(dir, "redlatch"+name+".1"))
		if (err == nil) != want {
			t.Errorf("redlatch%s: %v", name, err)
		}
		if want && name != "" && !strings.Contains(string(text), `\fB--node-timeout\fP`) {
			t.Errorf("the page of redlatch%s does not list --node-timeout", name)
		}
		if name == "-run" && !strings.Contains(string(text), "124    the command, or a process that it has left") {
			t.Errorf("the page of redlatch run does not list the exit statuses:\n%s", text)
		}
	}
}

// Servers and other clients can put control characters into values and errors. No command prints these characters, and
// JSON output remains valid.
func TestOutputWithoutControlCharacters(t *testing.T) {
	const hostile = "evil \x1b[2J \x1b]0;title\a \r \x7f \u009b2J \u202e"
	holding, failing := miniredis.RunT(t), miniredis.RunT(t)
	holding.Set("night", hostile)
	failing.SetError("ERR " + hostile)
	for _, server := range []*miniredis.Miniredis{holding, failing} {
		t.Setenv("REDLATCH_REDIS", server.Addr())
		for _, args := range []string{
			"status night", "status --json night", "check", "check --json", "break --yes night", "break --yes --json night",
			"run -n -v night true", "demo --for 1s --redis " + server.Addr(), "unknown-\x1b[2J",
		} {
			var out, errOut bytes.Buffer
			execute(t.Context(), strings.Fields(args), &out, &errOut)
			printed := out.String() + errOut.String()
			if at := strings.IndexFunc(printed, func(r rune) bool { return r != '\n' && !unicode.IsGraphic(r) }); printed == "" || at >= 0 {
				t.Errorf("%s: got %q, want text without control characters", args, printed)
			}
			if strings.Contains(args, "--json") && !json.Valid(out.Bytes()) {
				t.Errorf("%s: got %s, want valid JSON", args, &out)
			}
		}
	}
	var out bytes.Buffer
	var lock struct{ Owner string }
	t.Setenv("REDLATCH_REDIS", holding.Addr())
	execute(t.Context(), []string{"status", "--json", "night"}, &out, io.Discard)
	if err := json.Unmarshal(out.Bytes(), &lock); err != nil || lock.Owner != hostile {
		t.Errorf("got the holder %q, %v, want %q", lock.Owner, err, hostile)
	}
}

func TestDemoCommand(t *testing.T) {
	for _, args := range []string{"demo --for 3s", "demo --for 3s --nodes 3 --replicas 2"} {
		var out, errOut bytes.Buffer
		status := execute(t.Context(), strings.Fields(args), &out, &errOut)
		if status != 0 || errOut.Len() > 0 || !strings.Contains(out.String(), "overlaps: 0") {
			t.Errorf("%s: got status %d, %q and\n%s", args, status, &errOut, &out)
		}
	}
}

func TestUnreachableServer(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel() // so that the demo sends nothing
	var out, errOut bytes.Buffer
	status := execute(ctx, []string{"demo", "--redis", "localhost:6379"}, &out, &errOut)
	if want := "redlatch: cannot use the server localhost:6379: "; status != statusFailure || !strings.HasPrefix(errOut.String(), want) {
		t.Errorf("got status %d and %q, want %d and %q", status, &errOut, statusFailure, want)
	}
}

// An interrupter stores the output of the demo. It interrupts the demo when a replica has acquired the lock.
type interrupter struct {
	bytes.Buffer
	process *os.Process
}

func (i *interrupter) Write(p []byte) (int, error) {
	n, err := i.Buffer.Write(p)
	if i.process != nil && strings.Contains(i.String(), " acquired ") {
		i.process.Signal(os.Interrupt)
		i.process = nil
	}
	return n, err
}

// enableInterrupts makes sure that a command reacts to interrupts, even if the test process was started with SIGINT
// ignored. Call the returned function after starting the command.
func enableInterrupts() (done func()) {
	received := make(chan os.Signal, 1)
	signal.Notify(received, os.Interrupt)
	return func() { signal.Stop(received) }
}

func TestInterrupt(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("processes cannot be interrupted on Windows")
	}
	cmd := exec.Command(os.Args[0], "demo", "--for", time.Hour.String())
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	var errOut bytes.Buffer
	cmd.Stderr = &errOut
	defer enableInterrupts()()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	out := &interrupter{process: cmd.Process}
	io.Copy(struct{ io.Writer }{out}, stdout) // the struct hides ReadFrom of bytes.Buffer, so that io.Copy calls Write
	var exit *exec.ExitError
	if err := cmd.Wait(); !errors.As(err, &exit) || exit.ExitCode() != 130 || errOut.Len() > 0 {
		t.Errorf("got %v and %q, want exit status 130 and nothing", err, &errOut)
	}
	if !strings.Contains(out.String(), "overlaps: 0") {
		t.Errorf("got\n%s\nwant a summary", out)
	}
}
