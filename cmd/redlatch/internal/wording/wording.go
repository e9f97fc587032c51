// Package wording formats durations for the user. It also defines the style in which the command prints the
// library's messages.
package wording

import (
	"strconv"
	"strings"
	"time"
)

// Duration returns a duration as text, such as "0.023s", "21.4s" or "59m43s".
func Duration(d time.Duration) string {
	unit := time.Second
	switch {
	case d < time.Second:
		unit = time.Millisecond
	case d < time.Minute:
		unit = 100 * time.Millisecond
	}
	if d = d.Round(unit); d < time.Minute {
		return strconv.FormatFloat(d.Seconds(), 'f', -1, 64) + "s"
	}
	text := d.String()
	if short, found := strings.CutSuffix(text, "m0s"); found {
		text = short + "m"
	}
	if short, found := strings.CutSuffix(text, "h0m"); found {
		text = short + "h"
	}
	return text
}
