package command

import (
	"bytes"
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/expect"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
)

// buildCommand installs the redlatch command and its manual under a restrictive umask. It returns the directory that
// contains the executable.
var buildCommand = sync.OnceValues(func() (dir string, err error) {
	prefix, err := filepath.Abs("../../bin/installed")
	if err != nil {
		return "", err
	}
	if err := os.RemoveAll(prefix); err != nil {
		return "", err
	}
	install := exec.Command("sh", "-c", `umask 077 && make -C ../.. install DESTDIR= PREFIX="$0"`, prefix)
	if out, err := install.CombinedOutput(); err != nil {
		return "", fmt.Errorf("%w: %s", err, out)
	}
	return prefix + "/bin", nil
})

// buildForContainers builds the redlatch command for the system of the Docker engine, and returns the executable's path.
func buildForContainers(t *testing.T) string {
	t.Helper()
	arch, err := suite.Engine.Arch()
	suite.Must(t, err)
	program := filepath.Join(t.TempDir(), "redlatch")
	build := exec.Command("go", "build", "-trimpath", "-o", program, "../../cmd/redlatch")
	build.Env = append(os.Environ(), "CGO_ENABLED=0", "GOOS=linux", "GOARCH="+arch)
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return program
}

// All users can run the installed command and read its manual, even if it was installed with a strict umask.
func TestCommandIsInstalledForAll(t *testing.T) {
	dir, err := buildCommand()
	if err != nil {
		t.Fatal(err)
	}
	files := 0
	err = filepath.WalkDir(filepath.Dir(dir), func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		want := fs.FileMode(0o644)
		if entry.IsDir() || filepath.Dir(path) == dir {
			want = 0o755
		}
		if info.Mode().Perm() != want {
			t.Errorf("%s has the mode %v, want %v", path, info.Mode().Perm(), want)
		}
		files++
		return nil
	})
	if err != nil || files < 10 {
		t.Errorf("got %d installed files, %v, want at least 10", files, err)
	}
}

// The container image runs as a user other than root, and specifies this user by number. If runAsNonRoot is set,
// Kubernetes rejects images that run as root or specify the user by name. The first stage of the Dockerfile needs an
// image registry, so the test builds only the last stage, from local files.
func TestCommandImage(t *testing.T) {
	t.Parallel()
	suite.NeedServers(t)
	dockerfile, err := os.ReadFile("../../cmd/redlatch/Dockerfile")
	if err != nil {
		t.Fatal(err)
	}
	_, last, _ := strings.Cut(string(dockerfile), "\nFROM scratch\n")
	files := t.TempDir()
	certificates := files + "/etc/ssl/certs/ca-certificates.crt"
	run := func(name string, args ...string) string {
		t.Helper()
		out, err := exec.Command(name, args...).Output()
		if err != nil {
			t.Fatalf("%s %q: %v", name, args, err)
		}
		return strings.TrimSpace(string(out))
	}
	suite.Must(t, os.MkdirAll(filepath.Dir(certificates), 0o755))
	suite.Must(t, os.WriteFile(certificates, nil, 0o644))
	run("install", buildForContainers(t), files)
	if err := os.WriteFile(files+"/Dockerfile", []byte("FROM scratch\n"+strings.ReplaceAll(last, "--from=build ", "")), 0o644); err != nil {
		t.Fatal(err)
	}
	image := run("docker", "build", "-q", files)
	defer run("docker", "rmi", "-f", image)
	if user := run("docker", "inspect", "-f", "{{.Config.User}}", image); !regexp.MustCompile(`^[1-9][0-9]*(:|$)`).MatchString(user) {
		t.Errorf("the image runs as %q, want the number of a user other than root", user)
	}
	if version := run("docker", "run", "--rm", image, "version"); !strings.HasPrefix(version, "redlatch ") {
		t.Errorf("redlatch version: got %q, want a text that begins with redlatch", version)
	}
}

// TestCommand runs the scripts in testdata. Each script has its own servers. The scripts can use the programs
// in testdata/bin, and these commands:
//
//	server ACTION NODE         pause, unpause, kill or start the server NODE, which is A, B or C
//	redis NODE COMMAND...      send a command to the server
//	gone                       check that no process of the script is running
//	await-watchdog             wait until the watchdog of a killed redlatch has exited
//
// When a script has ended, all of its processes must have ended, too. The servers must have no keys except the counters
// of fencing tokens.
func TestCommand(t *testing.T) {
	t.Parallel()
	suite.NeedServers(t)
	scripts, err := filepath.Glob("testdata/*.txtar")
	if err != nil || len(scripts) == 0 {
		t.Fatalf("found no scripts: %v", err)
	}
	for i, script := range scripts { // it is enough to run each script on one server version
		t.Run(strings.TrimSuffix(filepath.Base(script), ".txtar"), func(t *testing.T) {
			t.Parallel()
			text, err := os.ReadFile(script)
			suite.Must(t, err)
			if runtime.GOOS != "linux" && linuxTools.Match(text) {
				suite.Report("Left out: %s needs Linux", t.Name())
				t.SkipNow()
			}
			runScript(t, suite.Engine.Lease(t, suite.OldestAndNewest[i%len(suite.OldestAndNewest)]), script)
		})
	}
}

// linuxTools matches the scripts that read /proc, or use timeout or the nanoseconds of date.
var linuxTools = regexp.MustCompile(`/proc/|exec timeout |%N`)

// Processes on two hosts hold the lock in turn. The server runs on a third host.
func TestCommandOnTwoHosts(t *testing.T) {
	suite.OnImages(t, suite.OldestAndNewest[1:], func(t *testing.T, g *servers.Group) {
		program := buildForContainers(t)
		nodes := g.Nodes(t, 3)
		host, port, err := nodes[0].PeerAddr()
		if err != nil {
			t.Fatal(err)
		}
		const turns = 20
		// The hosts are containers on this machine, so /proc/uptime shows the same time on all hosts.
		script := fmt.Sprintf(`for i in $(seq %d); do
			redlatch run --redis %s:%s shared -c '
				read -r begin _ </proc/uptime; sleep 0.03; read -r end _ </proc/uptime
				echo $begin $end ${REDLATCH_VALUE%%%%/*}' || exit
		done`, turns, host, port)
		printed := make([]string, 2)
		admin.All(t, nodes[1:], func(s *servers.Server) error { return s.Install(program) })
		admin.All(t, nodes[1:], func(s *servers.Server) error {
			output, status, err := s.Run(script)
			if status != 0 {
				t.Errorf("got exit status %d, want 0: %s", status, output)
			}
			printed[slices.Index(nodes[1:], s)] = output
			return err
		})
		type turn struct {
			begin, end float64
			host       string
		}
		var all []turn
		for line := range strings.Lines(strings.Join(printed, "")) {
			var next turn
			if _, err := fmt.Sscan(line, &next.begin, &next.end, &next.host); err != nil {
				t.Fatalf("%q: %v", line, err)
			}
			all = append(all, next)
		}
		slices.SortFunc(all, func(a, b turn) int { return cmp.Compare(a.begin, b.begin) })
		changes := 0
		for i := range all[1:] {
			if all[i+1].begin < all[i].end {
				t.Errorf("two processes held the lock at the same time: %v and %v", all[i], all[i+1])
			}
			if all[i+1].host != all[i].host {
				changes++
			}
		}
		if len(all) != 2*turns || changes < turns {
			t.Errorf("got %d turns, and %d changes between the hosts, want more: %v", len(all), changes, all)
		}
	})
}

// If the server stalls for two seconds just when cron starts a job on several hosts, the job runs exactly once.
func TestCommandAfterStall(t *testing.T) {
	suite.OnImages(t, suite.OldestAndNewest[:1], func(t *testing.T, g *servers.Group) {
		dir, err := buildCommand()
		if err != nil {
			t.Fatal(err)
		}
		proxy := protocoltest.NewProxy(t, g.Nodes(t, 1)[0].Addr())
		const stall, tries = 2 * time.Second, 5
		for try := range tries {
			proxy.Stop()
			start, printed := time.Now(), make([]string, 3)
			var hosts sync.WaitGroup
			for i := range printed {
				hosts.Go(func() {
					cmd := exec.Command(dir+"/redlatch", "run", "--redis", proxy.Addr(), "-n", "--min-hold", "60", fmt.Sprint("cron", try), "echo", "ran")
					output, _ := cmd.CombinedOutput()
					printed[i] = fmt.Sprint(cmd.ProcessState.ExitCode(), " ", string(output))
				})
			}
			time.Sleep(stall) // the processes measure real time
			proxy.Resume()
			hosts.Wait()
			slices.Sort(printed)
			if slices.Equal(printed, []string{"0 ran\n", "1 ", "1 "}) {
				return
			}
			// A busy machine can prolong the stall beyond the time for which the command waits.
			if took := time.Since(start); took < stall+stall/4 || strings.Count(fmt.Sprint(printed), "ran\n") > 1 || try == tries-1 {
				t.Fatalf("got %q after %v, want one run and two conflicts", printed, took)
			}
		}
	})
}

// Every exit status in the manual must be tested by a script in testdata.
func TestCommandStatuses(t *testing.T) {
	dir, err := buildCommand()
	if err != nil {
		t.Fatal(err)
	}
	help, err := exec.Command(dir+"/redlatch", "run", "--help").Output()
	if err != nil {
		t.Fatal(err)
	}
	var scripts []byte
	files, _ := filepath.Glob("testdata/*.txtar")
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		scripts = append(scripts, text...)
	}
	statuses := regexp.MustCompile(`(?m)^ +(\d+)    `).FindAllSubmatch(help, -1)
	if len(statuses) < 7 {
		t.Errorf("the manual lists %d exit statuses, want at least 7", len(statuses))
	}
	for _, status := range statuses {
		if !bytes.Contains(scripts, fmt.Appendf(nil, "exec status %s redlatch run", status[1])) {
			t.Errorf("no script tests the exit status %s", status[1])
		}
	}
}

// The first commands in docs/command.md print the output that the page shows.
func TestCommandQuickStart(t *testing.T) {
	suite.OnImages(t, suite.OldestAndNewest[:1], func(t *testing.T, g *servers.Group) {
		dir, err := buildCommand()
		if err != nil {
			t.Fatal(err)
		}
		text, err := os.ReadFile("../../docs/command.md")
		if err != nil {
			t.Fatal(err)
		}
		blocks := regexp.MustCompile("(?s)```(?:sh|text)\n(.*?)```").FindAllStringSubmatch(string(text), 2)
		if len(blocks) < 2 || strings.Count(blocks[0][1], "\n") != 6 || !strings.Contains(blocks[0][1], "127.0.0.1:6379") {
			t.Fatalf("docs/command.md does not begin with six lines of commands, and their output: %q", blocks)
		}
		cmd := exec.Command("bash", "-c", strings.Replace(blocks[0][1], "127.0.0.1:6379", g.Nodes(t, 1)[0].Addr(), 1))
		cmd.Env = append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH"))
		printed, err := cmd.CombinedOutput()
		if err != nil {
			t.Error(err)
		}
		holder := regexp.MustCompile(`held by .*`) // the name of the holder differs from the name on the page
		got, want := holder.ReplaceAllString(string(printed), "held"), holder.ReplaceAllString(blocks[1][1], "held")
		if got != want {
			t.Errorf("the commands print\n%s\nand docs/command.md shows\n%s", got, want)
		}
	})
}

func runScript(t *testing.T, g *servers.Group, script string) {
	dir, err := buildCommand()
	if err != nil {
		t.Fatal(err)
	}
	tools, err := filepath.Abs("testdata/bin")
	if err != nil {
		t.Fatal(err)
	}
	var sentinel, cluster string
	if strings.HasSuffix(script, "access.txtar") {
		cluster = g.Cluster(t, 1)[0].Addr()
		// Other tests must not use these servers, because the Sentinel continues to watch them.
		spare := g.Spare(t, 2)
		sentinel = g.Sentinel(t, spare[0], spare[1])
	}
	nodes := g.Nodes(t, 3)
	serverNamed := func(ts *testscript.TestScript, name string) *servers.Server {
		if i := strings.Index("ABC", name); i >= 0 && len(name) == 1 {
			return nodes[i]
		}
		ts.Fatalf("there is no server %q", name)
		return nil
	}
	testscript.RunT(sequentialT{t}, testscript.Params{
		Files: []string{script},
		Setup: func(env *testscript.Env) error {
			env.Defer(func() { wantNoProcesses(t, env.WorkDir) })
			env.Setenv("PATH", strings.Join([]string{dir, tools, env.Getenv("PATH")}, string(os.PathListSeparator)))
			var all []string
			for i, s := range nodes {
				env.Setenv(string(rune('A'+i)), s.Addr())
				all = append(all, s.Addr())
			}
			env.Setenv("ALL", strings.Join(all, ","))
			env.Setenv("REDLATCH_REDIS", all[0])
			env.Setenv("SENTINEL", sentinel)
			env.Setenv("CLUSTER", cluster)
			return nil
		},
		Cmds: map[string]func(ts *testscript.TestScript, neg bool, args []string){
			"server": func(ts *testscript.TestScript, _ bool, args []string) {
				s := serverNamed(ts, args[1])
				ts.Check(map[string]func() error{"pause": s.Pause, "unpause": s.Unpause, "kill": s.Kill, "start": s.Start}[args[0]]())
			},
			"redis": func(ts *testscript.TestScript, _ bool, args []string) {
				var rest []any
				for _, arg := range args[2:] {
					rest = append(rest, arg)
				}
				_, err := serverNamed(ts, args[0]).Do(args[1], rest...)
				ts.Check(err)
			},
			"gone":           func(ts *testscript.TestScript, _ bool, _ []string) { wantNoProcesses(t, ts.Getenv("WORK")) },
			"await-watchdog": func(ts *testscript.TestScript, _ bool, _ []string) { awaitWatchdog(t, ts.Getenv("WORK")) },
		},
	})
	expect.Eventually(t, "no keys on the servers except the counters of fencing tokens", func() bool {
		return !slices.ContainsFunc(nodes, func(s *servers.Server) bool {
			names, err := admin.KeysOf(s)
			return err != nil || slices.ContainsFunc(names, func(name string) bool { return !strings.HasSuffix(name, ":fence") })
		})
	})
}

// sequentialT is a testing.T that ignores calls of Parallel. Passing a sequentialT makes testscript.RunT wait until the
// script has ended.
type sequentialT struct{ *testing.T }

func (t sequentialT) Parallel() {}

func (t sequentialT) Verbose() bool { return testing.Verbose() }

func (t sequentialT) Run(name string, f func(testscript.T)) {
	t.T.Run(name, func(t *testing.T) { f(sequentialT{t}) })
}
