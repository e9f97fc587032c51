// Package slow marks the tests that only `make nightly` and a plain go test run.
package slow

import "testing"

// SkipIfShort skips a test with -short. Use it for a test that keeps a processor busy for seconds, even without the race detector.
func SkipIfShort(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("too slow for -short")
	}
}
