// Package reworded reads errors of which a hook has kept only the text, as fmt.Errorf("cache: %v", err) does. Redsync works
// behind such a hook, because it searches that text for NOSCRIPT. Redlatch also needs the replies that deny its helper keys.
//
// A reply in the text can belong to another command: a circuit breaker quotes an earlier error, and go-redis quotes the
// replies of Sentinels. Such a reply is therefore a reason to send a command in another form. It never proves that a lock is
// taken or lost, that a command had no effect, or that a retry is useless.
package reworded

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"
)

var (
	// errorCode matches the start of the error replies after which another form of the command can work.
	errorCode = regexp.MustCompile(`\b(NOSCRIPT|NOPERM|CROSSSLOT|TRYAGAIN|ASK|OOM|ERR|WRONGTYPE) `)

	// scriptDenial matches the replies that deny a script a command, without the code ERR, which rueidis and valkey-go strip.
	scriptDenial = regexp.MustCompile(`Error running script|The user executing the script|ACL failure in script|Unknown Redis command`)

	nullReply = regexp.MustCompile(`(redis: nil|redis nil message|valkey nil message)\b`)

	connectionFailure = regexp.MustCompile(`\b(EOF|i/o timeout|(read|write) (tcp[46]?|unix)|connection reset|broken pipe)\b`)
)

// ConnectionFailed reports whether the text of err says that a connection has broken or timed out.
func ConnectionFailed(err error) bool { return connectionFailure.MatchString(err.Error()) }

// Cancelled reports whether err matches or quotes context.Canceled. The error may be nil.
func Cancelled(err error) bool { return err != nil && standsFor(err, context.Canceled) }

func standsFor(err, original error) bool {
	return errors.Is(err, original) || strings.Contains(err.Error(), original.Error())
}

// LacksReply reports whether err names a reason why a command has no reply.
func LacksReply(err error) bool {
	return ConnectionFailed(err) || Cancelled(err) || standsFor(err, context.DeadlineExceeded)
}

// Null reports whether err, the error of the command args, quotes a client's error for a null reply.
func Null(err error, args ...any) bool { return findReply(nullReply, err, args) != "" }

// Refusal returns the error reply that is quoted in err, the error of the command args. It returns "" if there is none.
func Refusal(err error, args ...any) string {
	if reply := findReply(errorCode, err, args); reply != "" {
		return reply
	}
	if reply := findReply(scriptDenial, err, args); reply != "" {
		return "ERR " + reply
	}
	return ""
}

// findReply returns the text of err from the first match of start onwards, or "". A hook might also print the command, so a
// match does not count if args contain it too. Otherwise, the name of a lock could pass for a reply.
func findReply(start *regexp.Regexp, err error, args []any) string {
	if LacksReply(err) {
		return ""
	}
	text := err.Error()
	for _, match := range start.FindAllStringIndex(text, -1) {
		from, to := match[0], match[1]
		if !mentions(args, text[from:to]) {
			return text[from:]
		}
	}
	return ""
}

func mentions(args []any, words string) bool {
	return slices.ContainsFunc(args, func(arg any) bool {
		text, _ := arg.(string)
		return strings.Contains(text+" ", words) // a space follows a printed argument
	})
}
