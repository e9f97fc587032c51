package search

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/redlatch/redlatch/integration/internal/history"
)

// One program cannot contain two versions of redlatch, so a release plays in a process of its own.

const repository = "../../.."

var release = sync.OnceValue(func() history.Release {
	last, err := history.LastRelease(repository)
	if err != nil {
		panic(err)
	}
	return last
})

// standards returns the standards of -judges, or else redsync and the last release. It builds their programs.
func standards(t *testing.T) (all []*standard) {
	for name := range strings.SplitSeq(cmp.Or(*judges, "redsync,"+release().Version), ",") {
		std := newStandard(name)
		if !std.isRedsync() {
			std.prepare(t)
		}
		all = append(all, std)
	}
	return all
}

// prepare builds the program of a release or a commit, and resolves its revision to a hash.
func (std *standard) prepare(t *testing.T) {
	dir, err := history.Unpack(repository, std.revision)
	if errors.Is(err, history.ErrMissing) {
		t.Fatalf("cannot find the judge %q: use JUDGES=redsync, or a full clone and the version in .ci/releases or a commit", std.name)
	}
	must(t, err)
	std.revision = filepath.Base(dir)
	std.program, err = build(t, dir)
	must(t, err)
}

// build compiles the search with the redlatch in the given directory. The search and all other libraries remain those
// of the working tree, so that only redlatch differs within a pair.
func build(t *testing.T, sources string) (program string, err error) {
	program = filepath.Join(t.TempDir(), "search")
	for _, suffix := range []string{".mod", ".sum"} {
		text, err := os.ReadFile("../../go" + suffix)
		must(t, err)
		must(t, os.WriteFile(program+suffix, text, 0o600))
	}
	replace := exec.Command("go", "mod", "edit", "-replace=github.com/redlatch/redlatch="+sources, program+".mod")
	if out, err := replace.CombinedOutput(); err != nil {
		return "", fmt.Errorf("replacing the module of redlatch: %w\n%s", err, out)
	}
	cmd := exec.Command("go", "test", "-c", "-vet=off", "-mod=mod", "-modfile", program+".mod", "-o", program)
	cmd.Env = append(cmd.Environ(), "GOWORK=off")
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("the search does not compile with the judge: use a later commit (%w)\n%s", err, out)
	}
	return program, nil
}

// playerIn starts a program from [build], which runs until the test ends.
func playerIn(t *testing.T, program string) player {
	cmd := exec.CommandContext(t.Context(), program, "-test.run=^TestSearch$", "-test.timeout=20m", "-serve", fmt.Sprint("-events=", *tracing))
	cmd.Stderr = os.Stderr
	in, err := cmd.StdinPipe()
	must(t, err)
	out, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	t.Cleanup(func() { cmd.Wait() })
	orders, results := json.NewEncoder(in), json.NewDecoder(out)
	return func(o order) (c counts) {
		must(t, orders.Encode(o))
		if err := results.Decode(&c); err != nil {
			rest, _ := io.ReadAll(io.MultiReader(results.Buffered(), out))
			t.Fatalf("the judge has failed in %v: %v\n%s", o.Scenario, err, rest)
		}
		return c
	}
}

// serve is the other end of [playerIn] and [inChildren].
func serve(t *testing.T) {
	orders, results := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	play := playerWith(t, withRedlatch)
	if *judges == "redsync" {
		play = playerWith(t, withRedsync)
	}
	for orders.More() {
		var o order
		must(t, orders.Decode(&o))
		must(t, results.Encode(play(o)))
	}
}
