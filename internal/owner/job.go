package owner

import (
	"fmt"
	"math/bits"
	"strconv"
	"strings"
	"time"
)

// This file contains the values of jobs. Their marks replace the characters behind the sign, so each value keeps the form that
// older releases know.

const (
	// A run is known by the characters before its sign.
	runStart = signStart - 6

	// The mark of a new tick repeats so many of those characters. With its letter, it leaves 76 random bits in the value.
	nameLength = 5

	tailMark   = "+tail"
	tailDigits = 5

	// MaxTail is the longest tail that a value can state.
	MaxTail = 99 * time.Second

	abandonedBy = "a job that has killed two replicas"
)

// Retained returns the value that replaces held when its holder has finished, but the lock stays taken. The tail is the last
// part of that time, in which the key waits only for the standbys of Once. It must not exceed [MaxTail], and is rounded down to
// milliseconds.
func (s *Source) Retained(held string, tail time.Duration) string {
	if !IsSigned(held) || IsRetained(held) { // the program has chosen the value
		held = s.Next()
	}
	if tail >= time.Millisecond {
		held = marked(held, fmt.Sprintf("%s%0*d", tailMark, tailDigits, tail.Milliseconds()))
	}
	return held + retained
}

// Tail returns the tail that [Source.Retained] has written into a value, or 0.
func Tail(value string) time.Duration {
	digits, found := strings.CutPrefix(behindSign(value), tailMark)
	if !found || !IsRetained(value) {
		return 0
	}
	milliseconds, _ := strconv.ParseUint(digits[:tailDigits], 10, 32) // 0 after an error
	return time.Duration(milliseconds) * time.Millisecond
}

// IsRetentionOf reports whether value is a result of [Source.Retained] for held.
func IsRetentionOf(value, held string) bool {
	return IsRetained(value) && !IsRetained(held) && IsSigned(held) && run(value) == run(held)
}

// Following returns a new value with a mark, which tells that it replaces the retained value finished, and how much of that
// value's tail has passed. One letter states that time, rounded up to a power of two in milliseconds.
func Following(value, finished string, passed time.Duration) string {
	exponent := bits.Len64(uint64(max(passed, 0).Milliseconds()))
	return marked(value, runName(finished)+string(rune('A'+exponent)))
}

// Follows reports whether value has replaced the retained value of held. The job of held has then succeeded.
func Follows(value, held string) bool {
	return IsSigned(value) && IsSigned(held) && strings.HasPrefix(behindSign(value), runName(held))
}

// PassedAtMost returns the time that [Following] has written into a value.
func PassedAtMost(value string) time.Duration {
	return time.Millisecond << (behindSign(value)[nameLength] - 'A')
}

// runName returns the part of a run that the mark of [Following] has room for, or "" for a foreign value.
func runName(value string) string {
	whole := run(value)
	return whole[:min(len(whole), nameLength)]
}

// Abandoned returns a value that keeps all replicas from running a job.
func Abandoned(random Bytes) string { return NewSource(abandonedBy).From(random) }

// IsAbandoned reports whether value is a result of [Abandoned].
func IsAbandoned(value string) bool {
	text, _ := fields(value)
	return text == abandonedBy
}

// run returns the characters that a holder's value has in common with its retained value, or "" for a foreign value.
func run(value string) string {
	if !IsSigned(value) {
		return ""
	}
	return Random(value)[runStart:signStart]
}

// behindSign returns the place of the marks, or "" for a foreign value.
func behindSign(value string) string {
	if !IsSigned(value) {
		return ""
	}
	return Random(value)[signEnd:]
}

// marked returns a value of a Source with the mark behind its sign.
func marked(value, mark string) string {
	at := len(value) - encoded + signEnd
	return value[:at] + mark + value[at+len(mark):]
}
