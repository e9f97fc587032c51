package main

import (
	"os"
	"os/exec"
	"testing"
)

// The alerts fire during their faults, and end with them.
func TestAlertsWithPromtool(t *testing.T) {
	if _, err := exec.LookPath("promtool"); err != nil && os.Getenv("CI") == "" {
		t.Skip("promtool is missing: install Prometheus")
	}
	const scenarios = "testdata/alerts_test.yml"
	for _, input := range []string{"alerts.yml", scenarios} {
		if _, err := os.Stat(input); err != nil { // also tells Go's test cache that the result depends on the file
			t.Fatal(err)
		}
	}
	if out, err := exec.CommandContext(t.Context(), "promtool", "test", "rules", scenarios).CombinedOutput(); err != nil {
		t.Errorf("promtool: %v\n%s", err, out)
	}
}
