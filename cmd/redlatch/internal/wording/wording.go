// Package wording formats durations for the user. It also rewrites the library's messages so that they name
// command-line flags instead of Go options.
package wording

import (
	"regexp"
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

// terms maps options of the library to the corresponding flags of redlatch run.
var terms = map[string]string{
	"Expiry":       "--expiry",
	"Fence":        "fencing tokens", // there is no flag, because redlatch run always uses fencing tokens
	"Grace":        "--grace",
	"MaxHold":      "--max-hold",
	"MaxWait":      "--wait",
	"MinHold":      "--min-hold",
	"NodeTimeout":  "--node-timeout",
	"NoWait":       "--nonblock",
	"RestartGuard": "--restart-guard",
}

// advice replaces the library's advice about WithFence, because users of the command cannot choose that option.
var advice = map[string]string{
	"leave out WithFence":   "use another server",
	"or WithFence":          "or use another server", // after "leave out WithRestartGuard"
	"use WithFence instead": "use REDLATCH_FENCE instead",
}

var (
	// translated is the pattern for the text that Translate replaces. It also matches quoted text, such as the name of
	// a lock, so that Translate can skip over that text.
	translated = regexp.MustCompile(`"[^"\n]*"` +
		`|\b(?:leave out WithFence|or WithFence|use WithFence instead)\b` + // the keys of advice
		`|\bWith([A-Z]\w*)(?:\(([^()]*)\))?` + // an option of the library, and its argument
		`|(?:\b(?:node|server) )?#(\d+)\b` + // the index of a server
		`|\b(?:\d+h)?(?:\d+m)?\d+(?:\.\d+)?(?: ?ms|s)\b` + // a duration
		`|\bcontext (?:canceled|deadline exceeded)`)

	capital = regexp.MustCompile(`[A-Z]`)
)

// Translate adapts a library message, such as an error, for users of the command. It replaces each library option with
// the corresponding flag, and replaces each server index with the server's name. It formats durations with [Duration].
// For example, "node #0: use WithRestartGuard(30s)" becomes "10.0.0.1:6379: use --restart-guard 30s". If no names are
// given, the indices remain.
func Translate(text string, names ...string) string {
	return translated.ReplaceAllStringFunc(text, func(match string) string {
		groups := translated.FindStringSubmatch(match)
		option, argument, server := groups[1], groups[2], groups[3]
		switch {
		case match[0] == '"':
			return match
		case advice[match] != "":
			return advice[match]
		case option != "":
			term, found := terms[option]
			if !found { // the command has no flag for this option: "DriftFactor" becomes "drift factor"
				term = strings.TrimSpace(strings.ToLower(capital.ReplaceAllString(option, " $0")))
			}
			return strings.TrimSpace(term + " " + Translate(argument))
		case server != "":
			if i, err := strconv.Atoi(server); err == nil && i < len(names) {
				return names[i]
			}
			return match
		case match == "context canceled":
			return "cancelled"
		case match == "context deadline exceeded":
			return "timed out"
		}
		d, err := time.ParseDuration(strings.ReplaceAll(match, " ", ""))
		if err != nil {
			return match
		}
		return Duration(d)
	})
}
