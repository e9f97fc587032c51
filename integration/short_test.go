package integration

import (
	"fmt"
	"hash/crc32"
	"strings"
	"testing"
)

// Most of the time of these tests goes into containers, because each server that a test interrupts is replaced. With
// -short, a test that repeats an interruption in several variants runs only some of them. `make test` uses -short,
// unless CI is set. It then also sets the build tag short, which leaves out the files that import Gin, fasthttp or
// Kubernetes, because these libraries take long to compile.

// usedImages returns the images that this run needs. `images.sh -short` gets the same images as -short.
func usedImages() []string { return unlessShort(images, oldestAndNewest...) }

// longTests lists the tests that were skipped because of -short.
var longTests testList

// skipIfShort skips a test with -short. Use it only for a test that is slow or needs several containers of its own, and
// only if another test uses the same feature on real servers.
func skipIfShort(t *testing.T) {
	t.Helper()
	if testing.Short() {
		longTests.add(t.Name())
		t.SkipNow()
	}
}

// printLongTests prints the names of the tests that skipIfShort has skipped.
func printLongTests() {
	longTests.mu.Lock()
	defer longTests.mu.Unlock()
	if len(longTests.names) > 0 {
		fmt.Printf("integration: left out because of -short: %s\n", strings.Join(longTests.names, ", "))
	}
}

// unlessShort returns all variants, or only the given few with -short.
func unlessShort[V any](all []V, few ...V) []V {
	if testing.Short() {
		return few
	}
	return all
}

// oneIfShort returns all variants, or only one with -short. The name of the top-level test selects the variant, so each
// run of a test uses the same variant, and the tests together use several.
func oneIfShort[V any](t *testing.T, all []V) []V {
	test, _, _ := strings.Cut(t.Name(), "/")
	return unlessShort(all, all[crc32.ChecksumIEEE([]byte(test))%uint32(len(all))])
}
