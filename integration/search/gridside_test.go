package search

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"
)

// A side contains the runs that one library has played in the grid.
type side struct {
	play func([]order) []counts

	Search string              // the fingerprint of the search that has played the runs
	Runs   map[string][]counts // by scenario
}

func newSide(play func([]order) []counts) *side {
	return &side{play: play, Runs: map[string][]counts{}}
}

func (s *side) runsOf(c *cell) []counts { return s.Runs[c.scenario.String()] }

// complete plays each cell until it has the wanted number of runs. The seeds are those of `make search ARGS='-from 1'`.
func (s *side) complete(wanted map[*cell]int) {
	var orders []order
	for c, runs := range wanted {
		for number := len(s.runsOf(c)); number < runs; number++ {
			orders = append(orders, order{Scenario: c.scenario, Seed: seedOf(1, number)})
		}
	}
	for i, result := range s.play(orders) {
		key := orders[i].Scenario.String()
		s.Runs[key] = append(s.Runs[key], result)
	}
}

// keepIn loads the runs in a file if the same search has played them, and saves all runs when the test ends.
func (s *side) keepIn(t *testing.T, file, search string) {
	var kept side
	if text, err := os.ReadFile(file); err == nil && json.Unmarshal(text, &kept) == nil && kept.Search == search {
		s.Runs = kept.Runs
	}
	s.Search = search
	t.Cleanup(func() {
		text, err := json.Marshal(s)
		must(t, err)
		must(t, os.MkdirAll(filepath.Dir(file), 0o755))
		must(t, os.WriteFile(file, text, 0o644))
	})
}

// fingerprint returns a hash of the search in a directory, of Go's version, and of all libraries but redlatch.
func fingerprint(t *testing.T, dir string) string {
	files, err := filepath.Glob(filepath.Join(dir, "*.go"))
	must(t, err)
	hash := sha256.New()
	fmt.Fprintln(hash, runtime.Version())
	for _, file := range files {
		text, err := os.ReadFile(file)
		must(t, err)
		if filepath.Base(file) != "gridlosses_test.go" { // that list changes no run
			hash.Write(text)
		}
	}
	modules, err := os.ReadFile(filepath.Join(dir, "../go.mod"))
	must(t, err)
	for line := range strings.Lines(string(modules)) {
		if !strings.Contains(line, "github.com/redlatch/") { // each pin changes these lines
			fmt.Fprint(hash, line)
		}
	}
	return fmt.Sprintf("%x", hash.Sum(nil))
}

// inChildren returns a function that plays orders with the library of a standard, on all processors.
func inChildren(t *testing.T, std *standard) func([]order) []counts {
	const perChild = 24 // a process gets slower with each bubble
	return func(orders []order) []counts {
		results := make([]counts, len(orders))
		children, ctx := errgroup.WithContext(t.Context())
		children.SetLimit(runtime.GOMAXPROCS(0))
		for first := 0; first < len(orders); first += perChild {
			some := orders[first:min(first+perChild, len(orders))]
			children.Go(func() error {
				var in bytes.Buffer
				for _, o := range some {
					if err := json.NewEncoder(&in).Encode(o); err != nil {
						return err
					}
				}
				cmd := newChild(ctx, std.program, "-test.timeout=5m", "-serve", "-judges="+std.name)
				cmd.Stdin = &in
				out, err := cmd.CombinedOutput()
				lines := slices.Collect(bytes.Lines(out))
				for i, o := range some {
					if i >= len(lines) || json.Unmarshal(lines[i], &results[first+i]) != nil {
						rest := bytes.Join(lines[i:], nil)
						return fmt.Errorf("%v has failed in SCENARIO='%v' (%v):\n%s", std, o.Scenario, err, rest)
					}
				}
				return nil
			})
		}
		must(t, children.Wait())
		return results
	}
}
