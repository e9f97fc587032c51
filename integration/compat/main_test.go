package compat

import (
	"errors"
	"fmt"
	"go/build"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/redlatch/redlatch/integration/internal/history"
	"github.com/redlatch/redlatch/integration/servers"
)

const (
	image = "valkey/valkey:9.1"

	// guardVariable is set for the copy of the test binary that removes the containers after a crash.
	guardVariable = "REDLATCH_COMPAT_GUARD"
)

var (
	today    version         // the working tree
	release  version         // the last release
	formats  []version       // the sources of formatCommits
	programs string          // a temporary directory for the programs that the tests build
	engine   *servers.Engine // nil without Docker or the image
)

func TestMain(m *testing.M) {
	if err := run(m); err != nil {
		fmt.Fprintln(os.Stderr, "compat:", err)
		os.Exit(1)
	}
}

// run runs the tests that this machine supports. A failed test is not an error of run: m records the failure.
func run(m *testing.M) (err error) {
	if os.Getenv(guardVariable) != "" {
		return servers.KeepGuard(os.Args[1])
	}
	if err = findVersions(); errors.Is(err, history.ErrMissing) {
		return leaveOut("all comparisons with earlier commits", err)
	} else if err != nil {
		return err
	}
	if programs, err = os.MkdirTemp("", "redlatch-compat-"); err != nil {
		return err
	}
	defer os.RemoveAll(programs)
	goroot, err := output(today.dir, nil, "go", "env", "GOROOT")
	if err != nil {
		return err
	}
	build.Default.GOROOT = strings.TrimSpace(goroot) // package go/importer needs this path, which -trimpath removes

	found, err := servers.Find(time.Hour)
	if err == nil {
		err = found.Need(image)
	}
	absent := errors.Is(err, servers.ErrNoEngine) || errors.Is(err, servers.ErrNoImage)
	if absent && os.Getenv("REDLATCH_DOCKER") != "require" {
		m.Run()
		return leaveOut("the comparisons that need servers", err)
	} else if err != nil {
		return err
	}
	engine = found
	stop, err := engine.Guard(guardVariable + "=1")
	if err != nil {
		return err
	}
	m.Run()
	_, _, err = engine.Close()
	missed := engine.LeftOut()
	if missed != nil && os.Getenv("REDLATCH_DOCKER") != "require" {
		missed = leaveOut("the comparisons on a Redis Cluster", missed)
	}
	return errors.Join(err, stop(), missed)
}

// leaveOut prints that checks were left out. In CI, it returns an error instead.
func leaveOut(checks string, reason error) error {
	if os.Getenv("CI") != "" {
		return fmt.Errorf("CI requires %s: %w", checks, reason)
	}
	fmt.Printf("Left out: %s (%v).\n", checks, reason)
	return nil
}

// forEach runs a subtest for each version.
func forEach(t *testing.T, versions []version, test func(*testing.T, version)) {
	for _, v := range versions {
		t.Run(v.name, func(t *testing.T) { test(t, v) })
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
