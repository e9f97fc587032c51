package owner

import (
	"strings"
	"time"
)

const sinceMark = "/since="

// WithTime adds a time to the text "HOST/PID" of [Process]. The result is "HOST/PID/since=TIME/PID": scripts take the
// first two fields of a value for the host and the process ID, and release 0.2.0 takes the last field for the process ID.
func WithTime(process string, t time.Time) string {
	return process + sinceMark + t.UTC().Format(time.RFC3339) + process[max(0, strings.LastIndexByte(process, '/')):]
}

// Time returns the time that [WithTime] has added to the text of a value, or the zero time.
func Time(value string) time.Time {
	text, _ := fields(value)
	_, t := cutTime(text)
	return t
}

// cutTime reverses [WithTime]. It returns any other text unchanged, with the zero time.
func cutTime(text string) (string, time.Time) {
	process, rest, found := strings.Cut(text, sinceMark)
	if !found {
		return text, time.Time{}
	}
	stamp, _, _ := strings.Cut(rest, "/")
	t, err := time.Parse(time.RFC3339, stamp)
	if err != nil || WithTime(process, t) != text {
		return text, time.Time{}
	}
	return process, t
}
