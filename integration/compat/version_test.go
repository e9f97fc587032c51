package compat

import (
	"archive/zip"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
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

// errNoHistory is matched by the error of findVersions if git cannot provide a release.
var errNoHistory = errors.New("the git history is missing")

var releaseLine = regexp.MustCompile(`^(\S+)\s+([0-9a-f]{40})$`)

// findVersions returns the working tree, and unpacks the listed releases.
func findVersions() (tree version, listed []version, err error) {
	root, err := filepath.Abs("../..")
	if err != nil {
		return tree, nil, err
	}
	list, err := os.ReadFile(filepath.Join(root, ".ci/releases"))
	if err != nil {
		return tree, nil, err
	}
	for _, line := range entries(string(list)) {
		words := releaseLine.FindStringSubmatch(line)
		if words == nil {
			return tree, nil, fmt.Errorf("invalid line %q in .ci/releases: use VERSION FULL-COMMIT", line)
		}
		dir, err := unpack(root, words[2])
		if err != nil {
			return tree, nil, fmt.Errorf("release %s: %w", words[1], err)
		}
		listed = append(listed, version{words[1], dir})
	}
	if len(listed) == 0 {
		return tree, nil, errors.New(".ci/releases lists no release")
	}
	return version{"today", root}, listed, nil
}

// entries returns the lines of text, without comments and empty lines.
func entries(text string) (lines []string) {
	for line := range strings.Lines(text) {
		line, _, _ = strings.Cut(line, "#")
		if line = strings.TrimSpace(line); line != "" {
			lines = append(lines, line)
		}
	}
	return lines
}

// unpack returns a directory with the files of a commit. The path is the same in every run, so Go's build cache works.
// With a temporary directory and -trimpath, Go would compile the standard library and all dependencies a second time.
func unpack(repository, commit string) (string, error) {
	if _, err := output(repository, nil, "git", "cat-file", "-e", commit); err != nil {
		return "", fmt.Errorf("%w: use a full clone that contains the commit %.7s", errNoHistory, commit)
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(cache, "redlatch", "releases", commit)
	if exists(dir) {
		return dir, nil
	}
	archive, err := output(repository, nil, "git", "archive", "--format=zip", commit)
	if err != nil {
		return "", err
	}
	files, err := zip.NewReader(strings.NewReader(archive), int64(len(archive)))
	if err != nil {
		return "", err
	}
	partial := fmt.Sprint(dir, ".", os.Getpid())
	defer os.RemoveAll(partial)
	if err := os.CopyFS(partial, files); err != nil {
		return "", err
	}
	if err := os.Rename(partial, dir); !exists(dir) { // a concurrent run may have created the directory
		return "", err
	}
	return dir, nil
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
	env := []string{"GOWORK=" + filepath.Join(v.dir, "go.work"), "GOFLAGS=-buildvcs=false"}
	out, err := output(v.dir, env, "go", args...)
	must(t, err)
	return out
}
