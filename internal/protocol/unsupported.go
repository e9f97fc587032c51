package protocol

import (
	"errors"
	"fmt"
	"strings"

	"github.com/redlatch/redlatch/internal/display"
	"github.com/redlatch/redlatch/internal/message"
)

// ErrUnsupported is returned by Ask, possibly wrapped, if the request requires a fencing token, the
// restart guard or readers, and the node cannot provide that feature. The request had no effect. The
// text of the error names the cause.
var ErrUnsupported = errors.New("this server does not support a feature that the lock requires")

// unsupported wraps an error so that it also matches ErrUnsupported.
type unsupported struct {
	err    error
	remedy string
}

func (e *unsupported) Error() string        { return e.err.Error() }
func (e *unsupported) Unwrap() error        { return e.err }
func (e *unsupported) Is(target error) bool { return target == ErrUnsupported }

// errGuardOnRing is the error of a request with the restart guard if the client is a [Rehasher].
var errGuardOnRing = NotSent(&unsupported{
	errors.New("pool: the restart guard does not work with a client that moves names between servers, such as a redis.Ring or a redis.MultiDBClient"),
	"use a client for one server, or pass one pool for each server to New",
})

// useDelay is the remedy if a server cannot keep the restart guard.
const useDelay = "leave out WithRestartGuard and use WithStartDelay"

// whyRefused adds an explanation to err if the server refused a request that needs a fencing token,
// the restart guard or readers. If permissions are missing, the explanation lists the commands and
// keys that the server must allow.
func (c *conversation) whyRefused(err error) error {
	needs := c.required()
	if needs == 0 || err == nil {
		return err
	}
	feature, option, key := "a fencing token", "WithFence", display.Quoted(counterKey(c.Name))
	if c.AsReader {
		feature, option, key = "a shared lock", "WithShared", display.Quoted(helperKey(c.Name, readersKind))
	}
	var why, otherwise string
	switch {
	case refusedWith(err, "QUARANTINE"):
		return quarantined(err)
	case refusedWith(err, "UNGUARDED"):
		return &unsupported{err, "use another server, or " + useDelay}
	case refusedWith(err, "NOTATOMIC"):
		return &unsupported{err, "WithShared needs miniredis 2.16.0 or later, or package pool/memory"}
	case refusedWith(err, "BADKEYS"):
		return &unsupported{err, "for WithShared, a hook that changes keys must add the same prefix to all keys of a script"}
	case needs&withGuard != 0 && spansSlots(err):
		return &unsupported{
			message.Errorf("pool: on a Redis Cluster, the restart guard requires the hash tag {redlatch} in the name of the lock: %w", err),
			`make {redlatch} the first hash tag of each name, as WithPrefix("app:{redlatch}:") does, or ` + useDelay,
		}
	case spansSlots(err):
		return &unsupported{
			message.Errorf("pool: %s requires the key %s in the slot of the lock: %w", feature, key, err),
			"if the client adds a prefix to keys, give the lock a name with a hash tag such as {job}",
		}
	case !denied(err):
		return err
	case needs == withGuard:
		why, otherwise = fmt.Sprintf("the restart guard requires the commands INFO and TIME and the key %q", guardKey), useDelay
	case needs&withGuard == 0:
		why, otherwise = fmt.Sprintf("%s requires the command TIME and the key %s", feature, key), "leave out "+option
	default:
		why = fmt.Sprintf("the restart guard and %s require the commands INFO and TIME and the keys %q and %s", feature, guardKey, key)
		otherwise = useDelay + "; without TIME, also leave out " + option
	}
	return &unsupported{message.Errorf("pool: %s: %w", why, err), givePermissions + "; if the server does not let scripts do this, " + otherwise}
}

// spansSlots reports whether a server or a proxy has refused a command because its keys belong to
// different servers.
func spansSlots(err error) bool {
	return refusedWith(err, "CROSSSLOT") || refusedWith(err, "ERR CROSSSLOT")
}

// denied reports whether the server has denied a script one of its keys or commands. Each kind of
// server has its own text for a denied command, but all of these texts mention the script.
func denied(err error) bool {
	var refusal *ServerError
	if errors.Is(err, ErrNotSent) || !errors.As(err, &refusal) || refusal.refusesSetUp() || slotMoves(err) {
		return false
	}
	return refusedWith(err, "NOPERM") || refusedWith(err, "ERR") && strings.Contains(withoutArguments(refusal.Message), "script")
}
