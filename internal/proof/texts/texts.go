// Package texts generates names, owners and replies for tests of outputs. The texts contain special characters, or look
// like parts of redlatch's own messages.
package texts

import (
	"math/rand/v2"
	"strconv"
	"strings"
	"unicode/utf8"
)

var parts = []string{
	"report-2456s", "1500ms", "worker #0", "node #1", "WithExpiry", "leave out WithFence", "WithRestartGuard(%v)",
	"context canceled", "redlatch: ", "pool: ", "CROSSSLOT ", "script", "größer", "名", " ",
	"%", "%s", "%w", "%!", `"`, "'", `\`, "\n", "\r\n", "\t", "\x00", "\x1b[2J", "\u009b", "\u202e", "\u2028", "\xff", "\xe5\x90",
}

// Sample returns each part on its own, n combinations of parts, and one text with up to the given number of bytes. The
// result is the same in each run. Each text begins and ends with a letter.
func Sample(n, long int) []string {
	random := rand.New(rand.NewPCG(5, 39))
	var all []string
	for _, part := range parts {
		all = append(all, "a "+part+" z")
	}
	for range n {
		text := "a"
		for range 2 + random.IntN(4) {
			text += parts[random.IntN(len(parts))]
		}
		all = append(all, text+"z")
	}
	return append(all, "a"+strings.Repeat("名", (long-2)/3)+"z")
}

// maxLine is enough for a message with several texts that were cut.
const maxLine = 16 << 10

// IsLine reports whether an output is valid UTF-8, has only printable characters, and has a moderate length.
func IsLine(output string) bool {
	return len(output) <= maxLine && utf8.ValidString(output) &&
		!strings.ContainsFunc(output, func(r rune) bool { return !strconv.IsPrint(r) })
}
