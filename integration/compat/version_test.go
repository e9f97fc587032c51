package compat

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/redlatch/redlatch/integration/internal/history"
)

// A version is the source tree of a release, or the working tree.
type version struct{ name, dir string }

// first reports whether v is 0.1.0. Where that release conflicts with 0.2.0, the working tree follows 0.2.0.
func (v version) first() bool { return v.name == "0.1.0" }

// before reports whether v is a release that precedes the named one in .ci/releases. All releases precede a version
// that is not listed yet. No version precedes the empty name.
func (v version) before(name string) bool {
	i := slices.Index(releases, v)
	return name != "" && i >= 0 && !slices.ContainsFunc(releases[:i+1], func(r version) bool { return r.name == name })
}

// laterReleases returns the releases after 0.1.0.
func laterReleases() []version { return slices.DeleteFunc(slices.Clone(releases), version.first) }

// endsIfShort returns the versions, or with -short only the first and the last one. It is for slow tests that read no
// data of another version.
func endsIfShort(versions []version) []version {
	if testing.Short() {
		return []version{versions[0], versions[len(versions)-1]}
	}
	return slices.Clone(versions)
}

// findVersions returns the working tree, and unpacks the listed releases.
func findVersions() (tree version, listed []version, err error) {
	root, err := filepath.Abs("../..")
	if err != nil {
		return tree, nil, err
	}
	all, err := history.Releases(root)
	if err != nil {
		return tree, nil, err
	}
	for _, release := range all {
		dir, err := history.Unpack(root, release.Commit)
		if err != nil {
			return tree, nil, fmt.Errorf("release %s: %w", release.Version, err)
		}
		listed = append(listed, version{release.Version, dir})
	}
	return version{"today", root}, listed, nil
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// output runs a tool with additional environment variables, and returns its standard output.
func output(dir string, env []string, tool string, args ...string) (string, error) {
	var messages strings.Builder
	cmd := exec.Command(tool, args...)
	cmd.Dir, cmd.Stderr = dir, &messages
	cmd.Env = append(cmd.Environ(), env...)
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%v in %s: %w\n%s", cmd, dir, err, &messages)
	}
	return string(out), err
}

// read returns the contents of a file of v.
func (v version) read(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(v.dir, file))
	must(t, err)
	return string(text)
}

// command returns the path of the command redlatch of v.
func (v version) command(t *testing.T) string { return v.build(t, "redlatch", "./cmd/redlatch") }

// build compiles a program with the packages of v, unless an earlier test has done so, and returns its path.
func (v version) build(t *testing.T, name, source string) string {
	t.Helper()
	program := filepath.Join(programs, v.name, name)
	if !exists(program) {
		v.goTool(t, "build", "-ldflags=-s", "-o", program, source)
	}
	return program
}

// goTool runs the go command in the workspace of v.
func (v version) goTool(t *testing.T, args ...string) string {
	t.Helper()
	env := []string{"GOWORK=" + filepath.Join(v.dir, "go.work"), goFlags()}
	out, err := output(v.dir, env, "go", args...)
	must(t, err)
	return out
}

// goFlags returns the environment variable GOFLAGS with additional flags. It keeps the flags of the caller, so that Go
// does not compile the dependencies again.
func goFlags(flags ...string) string {
	return fmt.Sprintf("GOFLAGS=%s -buildvcs=false %s", os.Getenv("GOFLAGS"), strings.Join(flags, " "))
}
