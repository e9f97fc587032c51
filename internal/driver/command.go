package driver

import (
	"fmt"
	"strconv"
	"strings"
)

// framing is about the number of bytes that the protocol adds to an argument, or that a number takes.
const framing = 16

// Size returns the approximate size of a command in bytes.
func Size(args []any) int {
	n := 0
	for _, arg := range args {
		s, _ := arg.(string)
		n += framing + len(s)
	}
	return n
}

// SetNX reports whether a command sets a key that does not exist, with a positive time to live. If so, it returns the
// time to live. The option NX can stand before or after the option PX.
func SetNX(args []any) (milliseconds int64, ok bool) {
	switch {
	case len(args) != 6 || !is(args[0], "SET"):
	case is(args[3], "NX") && is(args[4], "PX"):
		milliseconds, _ = args[5].(int64)
	case is(args[3], "PX") && is(args[5], "NX"):
		milliseconds, _ = args[4].(int64)
	}
	return milliseconds, milliseconds > 0
}

// Script reports whether a command is a well-formed EVAL or EVALSHA. If so, it returns the number of keys, which begin
// at args[3].
func Script(args []any) (keys int, ok bool) {
	if len(args) < 3 || !is(args[0], "EVALSHA") && !is(args[0], "EVAL") {
		return 0, false
	}
	switch n := args[2].(type) {
	case int:
		keys = n
	case int64:
		keys = int(n)
	default:
		var err error
		if keys, err = strconv.Atoi(Text(n)); err != nil {
			return 0, false
		}
	}
	return keys, keys >= 0 && keys <= len(args)-3
}

// SetNXOrScript reports whether [SetNX] or [Script] accepts a command.
func SetNXOrScript(args []any) bool {
	if _, set := SetNX(args); set {
		return true
	}
	_, script := Script(args)
	return script
}

// Text returns an argument as the server receives it.
func Text(arg any) string {
	switch arg := arg.(type) {
	case string:
		return arg
	case int:
		return strconv.Itoa(arg)
	case int64:
		return strconv.FormatInt(arg, 10)
	}
	return fmt.Sprint(arg)
}

// is reports whether arg is the given word, in upper or lower case.
func is(arg any, word string) bool {
	s, _ := arg.(string)
	return len(s) == len(word) && (s == word || strings.EqualFold(s, word))
}

// EmptyWrite returns a write that has no effect, for the key of the command args. A master rejects the contradictory
// options, and a replica replies with a plain READONLY error.
func EmptyWrite(args []any) []any { return []any{"SET", keyOf(args), "", "NX", "XX"} }

// keyOf returns the [FirstKey] of a command, or "".
func keyOf(args []any) string {
	key, _ := FirstKey(args)
	return key
}

// FirstKey returns the key by which a client chooses the server of a script, a SET, a GET or a PTTL, if there is such a key.
func FirstKey(args []any) (key string, ok bool) {
	if keys, ok := Script(args); ok && keys > 0 {
		return Text(args[3]), true
	}
	if len(args) > 1 && (is(args[0], "SET") || is(args[0], "GET") || is(args[0], "PTTL")) {
		return Text(args[1]), true
	}
	return "", false
}
