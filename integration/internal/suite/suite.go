// Package suite runs a package of tests on real servers. [Main] finds the Docker engine and removes the containers, and
// functions such as [OnNodes] give each test its own servers. The package also has the time limits of the tests.
package suite

import (
	"errors"
	"flag"
	"fmt"
	"math"
	"os"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/lock/line"
)

// Engine runs the servers. It is nil if the tests that need servers are skipped.
var Engine *servers.Engine

// RoleVariable is the name of an environment variable. The test binary starts copies of itself as child processes, and
// this variable tells each child what to do, for example to act as a client.
const RoleVariable = "REDLATCH_INTEGRATION_ROLE"

// Roles contains the main functions of child processes, by the value of [RoleVariable]. Each function receives the
// arguments of its process.
type Roles map[string]func(args []string) error

// Main is the body of TestMain. It runs the tests, or the role of a child process, and then exits.
func Main(m *testing.M, roles Roles) {
	line.StarvedFrom = math.MaxInt64 // on a busy machine, clients would poll, but tests expect notifications and their order
	switch role := os.Getenv(RoleVariable); {
	case role == "guard":
		exitIf(servers.KeepGuard(os.Args[1]))
	case roles[role] != nil:
		exitIf(roles[role](os.Args[1:]))
	default:
		flag.Parse()
		selectImages()
		os.Exit(run(m))
	}
}

func exitIf(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "integration:", err)
		os.Exit(1)
	}
	os.Exit(0)
}

// run runs the tests, and then removes all containers. Without a Docker engine or its images, the tests that need
// servers are skipped. run returns the exit code of the program.
func run(m *testing.M) int {
	found, err := findEngine()
	if errors.Is(err, errSkipRequested) || errors.Is(err, servers.ErrNoEngine) || errors.Is(err, servers.ErrNoImage) {
		if os.Getenv("REDLATCH_DOCKER") != "require" {
			code := runQuietly(m)
			Report("%s", skipped.summary(err))
			return code
		}
		err = fmt.Errorf("REDLATCH_DOCKER=require is set: %w", err)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "integration:", err)
		return 1
	}
	stop, err := found.Guard(RoleVariable + "=guard")
	if err != nil {
		fmt.Fprintln(os.Stderr, "integration:", err)
		return 1
	}
	Engine = found
	setParallel()
	code := runQuietly(m)
	printLongTests()
	used, left, err := Engine.Close()
	Report("%d containers used, %d not removed", used, left)
	if err = errors.Join(err, stop(), leaveOut(Engine.LeftOut())); err != nil {
		fmt.Fprintln(os.Stderr, "integration:", err)
	}
	if left > 0 || err != nil {
		return 1
	}
	return code
}

// leaveOut reports the reason why tests were skipped, unless it is nil. If the environment requires all tests, leaveOut
// returns an error instead. `make test` repeats the reports that contain "Left out:" at its end.
func leaveOut(reason error) error {
	if reason == nil {
		return nil
	}
	if os.Getenv("CI") != "" || os.Getenv("REDLATCH_DOCKER") == "require" {
		return fmt.Errorf("CI or REDLATCH_DOCKER=require is set, but %w", reason)
	}
	Report("Left out: %v", reason)
	return nil
}

// errSkipRequested is returned by findEngine if the environment turns the containers off, as `make test` does after it
// has failed to get the images.
var errSkipRequested = errors.New("REDLATCH_DOCKER=skip is set")

// findEngine returns a Docker engine that has all images.
func findEngine() (*servers.Engine, error) {
	if os.Getenv("REDLATCH_DOCKER") == "skip" {
		return nil, errSkipRequested
	}
	found, err := servers.Find(lifetime())
	if err != nil {
		return nil, err
	}
	return found, found.Need(Images...)
}

const parallelTests = 8

// setParallel sets the number of tests that run in parallel, unless the command line contains the flag -parallel. The
// number does not depend on the number of processors, because the tests wait for servers most of the time.
func setParallel() {
	given := false
	flag.Visit(func(f *flag.Flag) { given = given || f.Name == "test.parallel" })
	if !given {
		flag.Set("test.parallel", strconv.Itoa(parallelTests))
	}
}

// lifetime returns the maximum lifetime of a container, which is a little longer than the timeout of the tests.
func lifetime() time.Duration {
	if f := flag.Lookup("test.timeout"); f != nil {
		if timeout, ok := f.Value.(flag.Getter).Get().(time.Duration); ok && timeout > 0 {
			return timeout + time.Minute
		}
	}
	return 24 * time.Hour
}

// skipped lists the tests that were skipped because they need servers.
var skipped testList

type testList struct {
	mu    sync.Mutex
	names []string // guarded by mu
}

func (l *testList) add(name string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !slices.Contains(l.names, name) {
		l.names = append(l.names, name)
	}
}

// summary returns a sentence that says how many tests were skipped, and why.
func (l *testList) summary(err error) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.names) == 0 {
		return "no test was skipped"
	}
	return fmt.Sprintf("Left out: %d tests that need Docker: %v. With REDLATCH_DOCKER=require, they fail instead.",
		len(l.names), err)
}

// NeedServers skips the test if no servers can be started.
func NeedServers(t testing.TB) {
	t.Helper()
	if Engine == nil {
		skipped.add(t.Name())
		t.SkipNow()
	}
}
