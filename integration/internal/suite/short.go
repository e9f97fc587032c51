package suite

import (
	"flag"
	"hash/crc32"
	"slices"
	"strings"
	"testing"
)

// Most of the time of these tests goes into containers, because each server that a test interrupts is replaced. With
// -short, a test that repeats an interruption in several variants runs only some of them. `make test` uses -short. It
// also sets the build tag short, which leaves out the files that import Gin, fasthttp or Kubernetes, because these libraries
// take long to compile.

var onlyOldestAndNewest = flag.Bool("oldest-and-newest", false, "use only the oldest and the newest server version, as make nightly does")

// selectImages leaves out the server versions that this run does not use. `images.sh -short` gets the two that remain.
func selectImages() {
	if testing.Short() || *onlyOldestAndNewest {
		Images = OldestAndNewest
	}
}

// SkipWithoutImage skips a test of one server version if this run does not use that version.
func SkipWithoutImage(t *testing.T, image string) {
	t.Helper()
	if !slices.Contains(Images, image) {
		longTests.add(t.Name())
		t.SkipNow()
	}
}

// longTests lists the tests that were skipped because of -short or -oldest-and-newest.
var longTests testList

// SkipIfShort skips a test with -short. Use it only for a test that is slow or needs several containers of its own, and
// only if another test uses the same feature on real servers.
func SkipIfShort(t *testing.T) {
	t.Helper()
	if testing.Short() {
		longTests.add(t.Name())
		t.SkipNow()
	}
}

// printLongTests prints the names of the tests in longTests.
func printLongTests() {
	longTests.mu.Lock()
	defer longTests.mu.Unlock()
	if len(longTests.names) > 0 {
		Report("left out to save time: %s", strings.Join(longTests.names, ", "))
	}
}

// UnlessShort returns all variants, or only the given few with -short.
func UnlessShort[V any](all []V, few ...V) []V {
	if testing.Short() {
		return few
	}
	return all
}

// OneIfShort returns all variants, or only one with -short. The name of the top-level test selects the variant, so each
// run of a test uses the same variant, and the tests together use several.
func OneIfShort[V any](t *testing.T, all []V) []V {
	test, _, _ := strings.Cut(t.Name(), "/")
	return UnlessShort(all, all[crc32.ChecksumIEEE([]byte(test))%uint32(len(all))])
}
