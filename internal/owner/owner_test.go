package owner

import (
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
)

func TestDescribe(t *testing.T) {
	const random = "Pf/iQm3kUuOe1mYxZ5xGwA4="
	for value, want := range map[string]string{
		"web-1/4711/" + random:               "web-1, process 4711 (Pf/iQm3k...)",
		"web-1/4711/" + random + "/retained": "web-1, process 4711 (Pf/iQm3k...)",
		"eu/web-1/4711/" + random:            "eu/web-1, process 4711 (Pf/iQm3k...)",
		"billing/nightly/" + random:          "billing/nightly (Pf/iQm3k...)",
		"billing/" + random:                  "billing (Pf/iQm3k...)",
		"/4711/" + random:                    "/4711 (Pf/iQm3k...)",
		"\x1b[2J\n\u202e/1/" + random:        `"\x1b[2J\n\u202e", process 1 (Pf/iQm3k...)`,
		random:                               "Pf/iQm3k...",
		"Pf/iQm3kUuOe1mYxZ5xGwA==":           "Pf/iQm3k...", // a value of redsync
		random + "/retained":                 "Pf/iQm3k...",
		"web-1/4711/other software's value":  "web-1/47...",
		"\x1b[2J":                            `"\x1b[2J"`,
		"old":                                "old",
		"":                                   `""`,
	} {
		if got := Describe(value); got != want {
			t.Errorf("%q: got %q, want %q", value, got, want)
		}
	}
}

func TestProcess(t *testing.T) {
	host, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	want := host + ", process " + strconv.Itoa(os.Getpid()) + " ("
	if got := Describe(NewSource(Process()).Next()); !strings.HasPrefix(got, want) {
		t.Errorf("got %q, want %q and the random part", got, want)
	}
}

// IsRetained returns false for the value of a lock that is still held, whatever text the value contains.
func TestRetained(t *testing.T) {
	for _, text := range []string{"", "web-1/4711", "retained", "==/retained"} {
		source := NewSource(text)
		held, kept := source.Next(), source.Retained("", 0)
		if IsRetained(held) || !IsRetained(kept) {
			t.Errorf("text %q: IsRetained(%q) is %v, IsRetained(%q) is %v", text, held, IsRetained(held), kept, IsRetained(kept))
		}
	}
	if value := "other software/retained"; IsRetained(value) {
		t.Errorf("%q counts as retained", value)
	}
}

// IsOurs distinguishes the values of redlatch from those of redsync. Clients of redsync do not join the wait queue, so
// redlatch must detect them to give them a chance at the lock.
func TestIsOurs(t *testing.T) {
	const random, redsyncs = "Pf/iQm3kUuOe1mYxZ5xGwA4=", "Pf/iQm3kUuOe1mYxZ5xGwA=="
	for value, want := range map[string]bool{
		NewSource("").Next():                    true,
		NewSource("").Retained("", 0):           true,
		NewSource("web-1/4711").Next():          true,
		NewSource("web-1/4711").Retained("", 0): true,
		random:                                  true,
		redsyncs:                                false,
		"web-1/4711/" + redsyncs:                false,
		"507f1f77bcf86cd799439011":              false,
		"=":                                     false,
		"":                                      false,
	} {
		if got := IsOurs(value); got != want {
			t.Errorf("IsOurs(%q) returned %v", value, got)
		}
	}
}

func TestValuesAreUnique(t *testing.T) {
	const goroutines, each = 4, 100
	source := NewSource("web-1/4711")
	var values sync.Map
	var all sync.WaitGroup
	for range goroutines {
		all.Go(func() {
			for range each {
				value := source.Next()
				if _, twice := values.LoadOrStore(value, true); twice || !strings.HasPrefix(value, "web-1/4711/") {
					t.Errorf("got %q (seen before: %v), want a new value that begins with the text", value, twice)
				}
			}
		})
	}
	all.Wait()
}

// Processes that start from one memory snapshot have equal copies of a Source.
func TestCopiesOfASourceShareNoValue(t *testing.T) {
	source := NewSource("web-1/4711")
	source.Next()
	clone := *source
	if value := source.Next(); value == clone.Next() {
		t.Errorf("both copies have generated %q", value)
	}
}
