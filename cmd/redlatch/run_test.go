//go:build unix

package main

import (
	"strings"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool/memory"
)

// If --expiry is too short for --grace, the error suggests an expiry that is long enough.
func TestGrace(t *testing.T) {
	l := redlatch.New(memory.New())
	for _, grace := range []time.Duration{0, time.Millisecond, time.Second, 5 * time.Second, time.Minute, time.Hour} {
		f := runFlags{expiry: seconds(grace + time.Millisecond), grace: seconds(grace)}
		err := f.checkGrace(l)
		if err == nil {
			t.Fatalf("--grace %v: got nil, want an error", grace)
		}
		_, enough, _ := strings.Cut(err.Error(), ": use --expiry ")
		if err := f.expiry.Set(enough); err != nil {
			t.Fatal(err)
		}
		if err := f.checkGrace(l); err != nil {
			t.Errorf("--grace %v: got %v, want nil", grace, err)
		}
	}
}
