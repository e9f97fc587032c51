package search

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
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

// load reads the runs in a file if the same search has played them.
func (s *side) load(file, search string) {
	var kept side
	if text, err := os.ReadFile(file); err == nil && json.Unmarshal(text, &kept) == nil && kept.Search == search {
		s.Runs = kept.Runs
	}
	s.Search = search
}

func (s *side) save(t *testing.T, file string) {
	text, err := json.Marshal(s)
	must(t, err)
	must(t, os.WriteFile(file, text, 0o644))
}

// changesNoRun matches the files that only choose scenarios, judge their counts, or test the search itself.
var changesNoRun = regexp.MustCompile(
	`^(cells|fixed|regression|excuses|prices|standard|measures|report|grid(judge|losses|measures|report)|self\w*)_test\.go$`)

// fingerprint returns a hash of the search in a directory, of Go's version, and of all libraries but redlatch.
func fingerprint(t *testing.T, dir string) string {
	files, err := filepath.Glob(filepath.Join(dir, "*.go"))
	must(t, err)
	hash := sha256.New()
	fmt.Fprintln(hash, runtime.Version())
	for _, file := range files {
		text, err := os.ReadFile(file)
		must(t, err)
		if !changesNoRun.MatchString(filepath.Base(file)) {
			hash.Write(text)
		}
	}
	modules, err := os.ReadFile(filepath.Join(dir, "../../go.mod"))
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
			end := min(first+perChild, len(orders))
			children.Go(func() error { return playInChild(ctx, std, orders[first:end], results[first:end]) })
		}
		must(t, children.Wait())
		return results
	}
}

func playInChild(ctx context.Context, std *standard, orders []order, results []counts) error {
	var in, log bytes.Buffer
	for _, o := range orders {
		if err := json.NewEncoder(&in).Encode(o); err != nil {
			return err
		}
	}
	cmd := newChild(ctx, std.program, "-test.timeout=5m", "-serve", "-judges="+std.name)
	cmd.Stdin, cmd.Stderr = &in, &log
	out, err := cmd.Output()
	for i, o := range orders {
		line, rest, _ := bytes.Cut(out, []byte("\n"))
		if json.Unmarshal(line, &results[i]) != nil {
			return fmt.Errorf("%v has failed in SCENARIO='%v' (%v):\n%s%s", std, o.Scenario, err, out, &log)
		}
		out = rest
	}
	return nil
}
