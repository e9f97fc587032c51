//go:build unix

package main

import (
	"bytes"
	"testing"

	"github.com/alicebob/miniredis/v2"
)

// outputOf runs redlatch, checks its exit status, and returns its standard output and error.
func outputOf(t *testing.T, want int, args ...string) string {
	t.Helper()
	var out bytes.Buffer
	if got := execute(t.Context(), args, &out, &out); got != want {
		t.Errorf("%q: got status %d and %q, want %d", args, got, &out, want)
	}
	return out.String()
}

// useServer starts a server for the commands of the test.
func useServer(t *testing.T) *miniredis.Miniredis {
	server := miniredis.RunT(t)
	t.Setenv("REDLATCH_REDIS", server.Addr())
	return server
}
