package protocol

import (
	"strconv"
	"strings"
)

// Token returns the greatest fencing token that a node has issued for the lock with the given name, or 0 if the token
// is unknown. The entries, by name, are the result of a [Reader]'s Scan on that node.
func Token(entries map[string]Entry, name string) int64 {
	text, _, _ := strings.Cut(entries[counterKey(name)].Value, " ")
	return tokenOf(text)
}

// tokenOf returns the token in text, or 0.
func tokenOf(text string) int64 {
	token, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return 0
	}
	return token
}
