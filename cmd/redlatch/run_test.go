//go:build unix

package main

import (
	"strings"
	"testing"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/pool/memory"
)

// If --expiry is too short for --grace and --node-timeout, the error suggests an expiry that is long enough.
func TestGrace(t *testing.T) {
	durations := []time.Duration{0, time.Millisecond, time.Second, 5 * time.Second, time.Minute, time.Hour}
	for _, timeout := range durations {
		l := redlatch.New(memory.New()).With(redlatch.WithNodeTimeout(timeout))
		for _, grace := range durations {
			f := runFlags{expiry: seconds(grace + 2*timeout + time.Millisecond), grace: seconds(grace)}
			err := f.checkGrace(l, timeout)
			if err == nil {
				t.Fatalf("--grace %v --node-timeout %v: got nil, want an error", grace, timeout)
			}
			_, enough, _ := strings.Cut(err.Error(), ": use --expiry ")
			if err := f.expiry.Set(enough); err != nil {
				t.Fatal(err)
			}
			if err := f.checkGrace(l, timeout); err != nil {
				t.Errorf("--grace %v --node-timeout %v: got %v, want nil", grace, timeout, err)
			}
		}
	}
}
