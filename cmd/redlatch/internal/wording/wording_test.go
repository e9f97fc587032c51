package wording

import (
	"testing"
	"time"
)

func TestDuration(t *testing.T) {
	for d, want := range map[time.Duration]string{
		0:                          "0s",
		400 * time.Microsecond:     "0s",
		23 * time.Millisecond:      "0.023s",
		400 * time.Millisecond:     "0.4s",
		21440 * time.Millisecond:   "21.4s",
		30 * time.Second:           "30s",
		59970 * time.Millisecond:   "1m",
		3582925 * time.Millisecond: "59m43s",
		time.Hour:                  "1h",
		70 * time.Minute:           "1h10m",
		time.Hour + time.Second:    "1h0m1s",
	} {
		if got := Duration(d); got != want {
			t.Errorf("%v: got %s, want %s", d, got, want)
		}
	}
}

func TestTranslate(t *testing.T) {
	for text, want := range map[string]string{
		"use WithRestartGuard(1m30s) or longer":               "use --restart-guard 1m30s or longer",
		"locks cannot use WithFence here":                     "locks cannot use fencing tokens here",
		"leave out WithFence":                                 "use another server",
		"leave out WithRestartGuard or WithFence":             "leave out --restart-guard or use another server",
		"or use WithFence instead of WithRestartGuard":        "or use REDLATCH_FENCE instead of --restart-guard",
		"WithMaxHold, WithDriftFactor()":                      "--max-hold, drift factor",
		"use WithNodeTimeout(1500ms)":                         "use --node-timeout 1.5s",
		`lock "WithGrace 1500ms": no answer within 1500ms`:    `lock "WithGrace 1500ms": no answer within 1.5s`,
		"allows no new locks for another 59m42.925s":          "allows no new locks for another 59m43s",
		"node #1: context deadline exceeded":                  "b:1: timed out",
		"clients on node #0 use majority(#0,#1,#2)":           "clients on a:1 use majority(a:1,b:1,#2)",
		"node #2: dial tcp 10.0.0.1:6379: connection refused": "node #2: dial tcp 10.0.0.1:6379: connection refused",
	} {
		if got := Translate(text, "a:1", "b:1"); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}
