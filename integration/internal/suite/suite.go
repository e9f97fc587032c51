package integration

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"math"
	"os"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/integration/soak"
	"github.com/redlatch/redlatch/internal/lock/line"
)

// images lists the server versions on which the tests run. [selectImages] can shorten the list.
var images = []string{"redis:6.0", "redis:7.0", "redis:8.0", "valkey/valkey:8.1", "valkey/valkey:9.1"}

// oldestAndNewest contains the oldest and the newest server version. A test can omit the other versions if another test
// covers the differences between the versions.
var oldestAndNewest = []string{images[0], images[len(images)-1]}

// engine runs the servers. It is nil if the tests that need servers are skipped.
var engine *servers.Engine

// roleVariable is the name of an environment variable. The test binary starts copies of itself as child processes, and
// this variable tells each child what to do, for example to act as a client.
const roleVariable = "REDLATCH_INTEGRATION_ROLE"

func TestMain(m *testing.M) {
	line.StarvedFrom = math.MaxInt64 // on a busy machine, clients would poll, but tests expect notifications and their order
	switch os.Getenv(roleVariable) {
	case "guard":
		exitIf(servers.KeepGuard(os.Args[1]))
	case "contender":
		exitIf(contend(os.Args[1], os.Args[2], os.Args[3:]))
	case "soaker":
		exitIf(soak.Client(os.Args[1:]))
	case "fenced":
		exitIf(runFencedClient(os.Args[1], os.Args[2:]))
	case "brief":
		exitIf(lockAndExit(os.Args[1], os.Args[2]))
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
			fmt.Printf("integration: %s\n", skipped.summary(err))
			return code
		}
		err = fmt.Errorf("REDLATCH_DOCKER=require is set: %w", err)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "integration:", err)
		return 1
	}
	stop, err := found.Guard(roleVariable + "=guard")
	if err != nil {
		fmt.Fprintln(os.Stderr, "integration:", err)
		return 1
	}
	engine = found
	setParallel()
	code := runQuietly(m)
	printLongTests()
	used, left, err := engine.Close()
	fmt.Printf("integration: %d containers used, %d not removed\n", used, left)
	if err = errors.Join(err, stop()); err != nil {
		fmt.Fprintln(os.Stderr, "integration:", err)
	}
	if left > 0 || err != nil {
		return 1
	}
	return code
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
	return found, found.Need(images...)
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
	return fmt.Sprintf("skipped %d tests that need Docker: %v. With REDLATCH_DOCKER=require, they fail instead.",
		len(l.names), err)
}

// needServers skips the test if no servers can be started.
func needServers(t testing.TB) {
	t.Helper()
	if engine == nil {
		skipped.add(t.Name())
		t.SkipNow()
	}
}

// onEachImage runs the test once for every image, on separate servers. The runs are parallel, and other tests run at
// the same time. With -short, each test runs on only one image: half of the tests use the first image, and the other
// tests use the last image.
func onEachImage(t *testing.T, test func(t *testing.T, g *servers.Group)) {
	t.Helper()
	onImages(t, images, test)
}

// onImages is like onEachImage, but runs the test only on the given images.
func onImages(t *testing.T, images []string, test func(t *testing.T, g *servers.Group)) {
	t.Helper()
	needServers(t)
	t.Parallel()
	if testing.Short() {
		images = []string{images[len(t.Name())%2*(len(images)-1)]}
	}
	for _, image := range images {
		t.Run(short(image), func(t *testing.T) {
			t.Parallel()
			test(t, engine.Lease(t, image))
		})
	}
}

// onNodes runs the test once for every image and number of nodes.
func onNodes(t *testing.T, numbers []int, test func(t *testing.T, nodes []*servers.Server)) {
	t.Helper()
	onNodesOf(t, images, numbers, test)
}

// onNodesOf is like onNodes, but runs the test only on the given images.
func onNodesOf(t *testing.T, images []string, numbers []int, test func(t *testing.T, nodes []*servers.Server)) {
	t.Helper()
	onImages(t, images, func(t *testing.T, g *servers.Group) {
		for _, n := range numbers {
			t.Run(caseName(n), func(t *testing.T) { test(t, g.Nodes(t, n)) })
		}
	})
}

// short returns the name of an image without the owner of the repository, such as "valkey:9.1".
func short(image string) string { return image[strings.LastIndexByte(image, '/')+1:] }

// caseName returns the name of a subtest on n nodes.
func caseName(n int, what ...string) string {
	return strings.Join(append([]string{fmt.Sprintf("N=%d", n)}, what...), "/")
}

// Each test gets servers without the keys, scripts, users and settings of earlier tests.
func TestServersAreReset(t *testing.T) {
	onImages(t, oldestAndNewest, func(t *testing.T, g *servers.Group) {
		s := g.Nodes(t, 1)[0]
		do(t, s, "SET", "lock", "value")
		script := do(t, s, "SCRIPT", "LOAD", "return 1")
		do(t, s, "ACL", "SETUSER", "app", "on", "nopass", "~*")
		do(t, s, "CONFIG", "SET", "lua-time-limit", "10")
		s.Do("AUTH", "app2", "wrong") // adds an entry to the ACL log
		s = g.Nodes(t, 1)[0]
		for _, test := range []struct {
			command []any
			want    any
		}{
			{[]any{"DBSIZE"}, int64(0)},
			{[]any{"SCRIPT", "EXISTS", script}, []any{int64(0)}},
			{[]any{"ACL", "LOG"}, []any{}},
			{[]any{"ACL", "USERS"}, []any{[]byte("default")}},
			{[]any{"CONFIG", "GET", "lua-time-limit"}, []any{[]byte("lua-time-limit"), []byte("5000")}},
		} {
			if got := do(t, s, test.command[0].(string), test.command[1:]...); !reflect.DeepEqual(got, test.want) {
				t.Errorf("%s: got %q, want %q", test.command, got, test.want)
			}
		}
	})
}

// Requests can reach a server long after an outage, so the next test gets a server with another address.
func TestServersAreReplacedAfterAnOutage(t *testing.T) {
	onImages(t, oldestAndNewest[1:], func(t *testing.T, g *servers.Group) {
		if first := g.Nodes(t, 1)[0]; g.Nodes(t, 1)[0] != first {
			t.Error("a server without an outage was replaced")
		}
		faults := map[string]fault{"paused": paused, "killed": killed, "disconnected": disconnected}
		for _, name := range unlessShort(slices.Sorted(maps.Keys(faults)), "paused") {
			f := faults[name]
			for _, ended := range unlessShort([]bool{false, true}, true) {
				before := g.Nodes(t, 1)[0]
				must(t, f.begin(before))
				if ended {
					must(t, f.end(before))
				}
				if g.Nodes(t, 1)[0].Addr() == before.Addr() {
					t.Errorf("a server that was %s was not replaced (outage ended: %v)", name, ended)
				}
			}
		}
	})
}
