// Package history provides the sources of earlier commits, for the comparisons with the last release and with stored data.
package history

import (
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
)

// A Release is a published commit.
type Release struct{ Version, Commit string }

// ErrMissing is matched by the error of [Unpack] if git cannot provide the commit.
var ErrMissing = errors.New("the git history is missing")

var releaseLine = regexp.MustCompile(`^(\S+)\s+([0-9a-f]{40})$`)

// LastRelease returns the release in the file .ci/releases of a repository. It does not need git.
func LastRelease(repository string) (Release, error) {
	text, err := os.ReadFile(filepath.Join(repository, ".ci/releases"))
	if err != nil {
		return Release{}, err
	}
	lines := Entries(string(text))
	if len(lines) != 1 {
		return Release{}, fmt.Errorf(".ci/releases has %d entries: name only the last release", len(lines))
	}
	words := releaseLine.FindStringSubmatch(lines[0])
	if words == nil {
		return Release{}, fmt.Errorf("invalid line %q in .ci/releases: use VERSION FULL-COMMIT", lines[0])
	}
	return Release{words[1], words[2]}, nil
}

// Entries returns the lines of a list, without comments and empty lines.
func Entries(list string) (lines []string) {
	for line := range strings.Lines(list) {
		line, _, _ = strings.Cut(line, "#")
		if line = strings.TrimSpace(line); line != "" {
			lines = append(lines, line)
		}
	}
	return lines
}

// Unpack returns a directory with the files of a revision. The path is the same in every run, so Go's build cache works.
// A temporary directory would need -trimpath, which not every caller uses.
func Unpack(repository, revision string) (string, error) {
	hash, err := exec.Command("git", "-C", repository, "rev-parse", "--verify", revision+"^{commit}").Output()
	if err != nil {
		return "", fmt.Errorf("%w: use a full clone that contains the commit %s", ErrMissing, revision)
	}
	commit := strings.TrimSpace(string(hash))
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(cache, "redlatch", "releases", commit)
	if _, err := os.Stat(dir); err == nil {
		return dir, nil
	}
	git := exec.Command("git", "-C", repository, "archive", "--format=zip", commit)
	git.Stderr = os.Stderr
	archive, err := git.Output()
	if err != nil {
		return "", fmt.Errorf("%v: %w", git, err)
	}
	return dir, extract(archive, dir)
}

// extract creates dir in one step, so that a concurrent run sees all files or none.
func extract(archive []byte, dir string) error {
	files, err := zip.NewReader(bytes.NewReader(archive), int64(len(archive)))
	if err != nil {
		return err
	}
	partial := fmt.Sprint(dir, ".", os.Getpid())
	defer os.RemoveAll(partial)
	if err := os.CopyFS(partial, files); err != nil {
		return err
	}
	if err := os.Rename(partial, dir); !errors.Is(err, os.ErrExist) {
		return err
	}
	return nil
}
