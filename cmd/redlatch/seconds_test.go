package main

import (
	"bytes"
	"io"
	"strings"
	"testing"
	"time"
)

func TestDurationsAsWritten(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"1d": day, "1d12h": 36 * time.Hour, "1.5d": 36 * time.Hour, "2w": 14 * day, "1w1d1h1m1s1ms": 8*day + time.Hour + 61001*time.Millisecond,
		"1h 30m": 90 * time.Minute, "5min": 5 * time.Minute, "2 hours": 2 * time.Hour, "0d": 0, "0s": 0, ".007": 7 * time.Millisecond,
		" 90 ": 90 * time.Second, "90\r\n": 90 * time.Second, "\ufeff1d\r": day, `"1d"`: day, "'1.5'\r": 1500 * time.Millisecond,
		"1e-12": 1, "2000000h": 2000000 * time.Hour, "+5s": 5 * time.Second,
	} {
		var s seconds
		if err := s.Set(text); err != nil || time.Duration(s) != want {
			t.Errorf("%q: got %v, %v, want %v", text, time.Duration(s), err, want)
		}
	}
}

func TestInvalidDurations(t *testing.T) {
	for want, texts := range map[error][]string{
		errDuration:      {"", `""`, `"1d`, `"1d'`, "d", "-1d", "1d-1h", "1h30", "1 2", "1:30", "1..5d", "-1e-12"},
		errDurationComma: {"1,5", "1,5h", "0,5d", "1,000"},
		errDurationUnit:  {"1y", "1M", "1month", "1d2x"},
		errDurationLong:  {"4e9", "Inf", "99999w", strings.Repeat("9", 400) + "d"},
	} {
		for _, text := range texts {
			s := seconds(7)
			if err := s.Set(text); err != want || s != 7 {
				t.Errorf("%q: got %v, %v, want %v and no change", text, time.Duration(s), err, want)
			}
		}
	}
}

func TestIntegerAsSaved(t *testing.T) {
	for _, text := range []string{" 7", "7\r\n", `"7"`} {
		var n int
		if err := (&integer{&n, 0, 9}).Set(text); err != nil || n != 7 {
			t.Errorf("%q: got %d, %v, want 7", text, n, err)
		}
	}
}

func TestVersionFlag(t *testing.T) {
	for _, arg := range []string{"version", "--version", "-V"} {
		var out bytes.Buffer
		if status := execute(t.Context(), []string{arg}, &out, io.Discard); status != 0 || out.String() != versionLine()+"\n" {
			t.Errorf("%s: got status %d and %q, want %q", arg, status, &out, versionLine())
		}
	}
}
