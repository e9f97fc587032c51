package main

import (
	"errors"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// seconds is a flag type for durations. It accepts a number of seconds, as in flock(1), or a duration such as 1m30s or
// 1d.
type seconds time.Duration

var (
	errDuration      = errors.New("invalid duration: use 90 or 1m30s")
	errDurationComma = errors.New("a duration has no comma: use a decimal point, as in 1.5")
	errDurationUnit  = errors.New("unknown unit: use ms, s, m, h, d or w, as in 1d12h")
	errDurationLong  = errors.New("the duration is too long: use at most 100 years")
)

// maxSeconds is the largest number of seconds that a flag accepts. It is more than a hundred years, but still fits in a
// time.Duration.
const maxSeconds = 4e9

// Set implements [pflag.Value].
func (s *seconds) Set(text string) error {
	text = bareNumber(text)
	if d, err := time.ParseDuration(text); err == nil && d >= 0 {
		*s = seconds(d)
		return nil
	}
	n, err := strconv.ParseFloat(text, 64)
	if err != nil {
		n, err = sumOfParts(text)
	}
	switch {
	case strings.Contains(text, ","):
		return errDurationComma
	case err != nil:
		return err
	case n < 0 || math.IsNaN(n):
		return errDuration
	case n >= maxSeconds:
		return errDurationLong
	}
	*s = seconds(math.Round(n * float64(time.Second)))
	if n > 0 {
		*s = max(*s, 1) // 0 can mean no limit
	}
	return nil
}

// durationPart matches a number and its unit at the beginning of a text.
var durationPart = regexp.MustCompile(`^\+?(\d+\.?\d*|\.\d+) *(\pL+) *`)

const day = 24 * time.Hour

// units omits months and years, whose lengths vary, and capitals, because M can mean a month.
var units = map[string]time.Duration{
	"ns": time.Nanosecond, "us": time.Microsecond, "µs": time.Microsecond, "μs": time.Microsecond, "ms": time.Millisecond,
	"s": time.Second, "sec": time.Second, "secs": time.Second, "second": time.Second, "seconds": time.Second,
	"m": time.Minute, "min": time.Minute, "mins": time.Minute, "minute": time.Minute, "minutes": time.Minute,
	"h": time.Hour, "hr": time.Hour, "hrs": time.Hour, "hour": time.Hour, "hours": time.Hour,
	"d": day, "day": day, "days": day,
	"w": 7 * day, "week": 7 * day, "weeks": 7 * day,
}

// sumOfParts returns the seconds of a text such as "1d12h" or "2 hours 30 min".
func sumOfParts(text string) (sum float64, err error) {
	for {
		part := durationPart.FindStringSubmatch(text)
		if part == nil {
			return 0, errDuration
		}
		unit, known := units[part[2]]
		if !known {
			return 0, errDurationUnit
		}
		n, _ := strconv.ParseFloat(part[1], 64) // infinite if the number is too large
		sum += n * unit.Seconds()
		if text = text[len(part[0]):]; text == "" {
			return sum, nil
		}
	}
}

// String implements [pflag.Value].
func (s *seconds) String() string {
	return strconv.FormatFloat(time.Duration(*s).Seconds(), 'f', -1, 64)
}

// Type implements [pflag.Value].
func (s *seconds) Type() string { return "seconds" }
