package driver

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/redlatch/redlatch/pool"
)

// A hook can replace an error by its text, as fmt.Errorf("redis: %v", err) does. Redsync still works, because it searches
// that text for NOSCRIPT, and needs no other error reply. Redlatch also needs the replies that deny its helper keys.

var (
	// errorCode matches the start of an error reply. It omits the replies to a new connection and MOVED, after which a lock
	// works neither here nor with redsync.
	errorCode = regexp.MustCompile(`\b(NOSCRIPT|NOPERM|CROSSSLOT|TRYAGAIN|ASK|OOM|ERR|WRONGTYPE|` +
		`READONLY|MASTERDOWN|CLUSTERDOWN|MISCONF|NOREPLICAS|LOADING|BUSY|` +
		`QUARANTINE|UNGUARDED|NOTATOMIC|BADKEYS|BADFENCE|BADGUARD) `)

	// scriptDenial matches the replies that deny a script a command, without the code ERR, which rueidis and valkey-go strip.
	scriptDenial = regexp.MustCompile(`Error running script|The user executing the script|ACL failure in script|Unknown Redis command`)

	nullReply = regexp.MustCompile(`(redis: nil|redis nil message|valkey nil message)\b`)

	connectionFailure = regexp.MustCompile(`\b(EOF|i/o timeout|(read|write) (tcp[46]?|unix)|connection reset|broken pipe)\b`)
)

// ConnectionFailed reports whether a connection has broken or timed out, even if a hook has kept only the text of err.
func ConnectionFailed(err error) bool {
	return Broken(err) || connectionFailure.MatchString(err.Error())
}

// Cancelled reports whether err is context.Canceled, even if a hook has kept only the text.
func Cancelled(err error) bool { return err != nil && standsFor(err, context.Canceled) }

func standsFor(err, original error) bool {
	return errors.Is(err, original) || strings.Contains(err.Error(), original.Error())
}

// LacksReply reports whether err names a reason why a command has no reply, even if a hook has kept only the text.
func LacksReply(err error) bool {
	return ConnectionFailed(err) || Cancelled(err) || standsFor(err, context.DeadlineExceeded)
}

// RewordedNull reports whether the text of err contains a client's error for a null reply to the command args.
func RewordedNull(err error, args []any) bool { return findReply(nullReply, err, args) != "" }

// RewordedRefusal returns the error reply to the command args that the text of err contains, or nil.
func RewordedRefusal(err error, args []any) *pool.ServerError {
	if reply := findReply(errorCode, err, args); reply != "" {
		return Refusal(reply, err)
	}
	if reply := findReply(scriptDenial, err, args); reply != "" {
		return Refusal("ERR "+reply, err)
	}
	return nil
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

// restoreReply converts a driver's error for the command args if a hook has reworded the reply. It returns nil for a null
// reply, and a [*pool.ServerError] for an error reply. It returns other errors unchanged.
func restoreReply(err error, args []any) error {
	if err == nil || isExplained(err) {
		return err
	}
	if refusal := RewordedRefusal(err, args); refusal != nil {
		return refusal
	}
	if RewordedNull(err, args) {
		return nil
	}
	return err
}

// hidesReply reports whether a driver's error contains the reworded reply to any command.
func hidesReply(err error) bool {
	return !isExplained(err) && (RewordedRefusal(err, nil) != nil || RewordedNull(err, nil))
}

func isExplained(err error) bool {
	return errors.Is(err, pool.ErrNotSent) || errors.Is(err, pool.ErrClosed) || errors.As(err, new(*pool.ServerError))
}
