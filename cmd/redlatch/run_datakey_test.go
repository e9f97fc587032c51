//go:build unix

package main

import (
	"slices"
	"strings"
	"testing"
)

// A key that is not a lock would make each run skip its job, so no flag may turn it into a conflict.
func TestRunRefusesDataKey(t *testing.T) {
	server := useServer(t)
	server.Set("string", "the last report")
	server.HSet("hash", "rows", "7")
	limited := []string{"-n", "-n -E 0", "-w 0.2", "-s -n", "-s -w 0.2", "--once 5m -n", "--once 5m -n -E 0", "--once 5m -w 0.2"}
	for _, test := range []struct {
		name, cause string
		flags       []string
	}{
		{"string", "its key never expires", limited},
		{"hash", "its key holds other data", append(limited, "--expiry 2 --grace 0")},
	} {
		for _, flags := range test.flags {
			wantPassages(t, outputOf(t, statusUsage, strings.Fields("run "+flags+" "+test.name+" true")...), test.cause)
		}
	}
	if got := server.Keys(); !slices.Contains(got, "string") || !slices.Contains(got, "hash") {
		t.Errorf("got the keys %q, want the data", got)
	}
}
