package owner

import (
	"testing"
	"time"
)

// The marks keep the form from which older releases read the holder, and whether the lock is retained.
func TestValuesOfAJob(t *testing.T) {
	for _, text := range []string{"", "web-1/4711", "a/+tail00005"} {
		s := NewSource(text)
		first, other := s.Next(), s.Next()
		for _, tail := range []time.Duration{0, time.Millisecond, 10 * time.Second} {
			finished := s.Retained(first, tail+time.Microsecond)
			next := Following(s.Next(), finished, tail)
			for value, retained := range map[string]bool{finished: true, next: false, s.Retained(next, tail): true} {
				if got, isRetained := Text(value); got != text || isRetained != retained || !IsSigned(value) {
					t.Errorf("%q: got the text %q and retained = %t, want %q and %t, with a sign", value, got, isRetained, text, retained)
				}
			}
			if got := Tail(finished); got != tail || Tail(next) != 0 {
				t.Errorf("%q: got the tail %v, want %v", finished, got, tail)
			}
			if !IsRetentionOf(finished, first) || IsRetentionOf(finished, other) || IsRetentionOf(finished, next) || IsRetentionOf(finished, finished) {
				t.Errorf("%q must be the retention of %q alone", finished, first)
			}
			if got := PassedAtMost(next); got <= tail || got > 2*tail+time.Millisecond {
				t.Errorf("%q: got at most %v, want more than %v, and up to twice that", next, got, tail)
			}
			if !Follows(next, first) || Follows(next, other) || Follows(other, first) || Follows(next, "") {
				t.Errorf("only %q must follow %q", next, first)
			}
		}
	}
}

func TestForeignValuesHaveNoMarks(t *testing.T) {
	s := NewSource("web")
	for _, value := range []string{"", "worker-1", "Pf2iQm3kNRfI1mYxZ5xGwA==", "Pf2iQm3kNRfI+tail05000A=/retained"} {
		if Tail(value) != 0 || Follows(value, value) || IsRetentionOf(value, value) || IsAbandoned(value) {
			t.Errorf("%q has a mark", value)
		}
		if got := s.Retained(value, time.Second); Tail(got) != time.Second {
			t.Errorf("%q: got %q, want a value with a tail", value, got)
		}
	}
	if old := s.Next() + "/retained"; !IsRetained(old) || Tail(old) != 0 {
		t.Errorf("%q must be retained without a tail", old)
	}
}
