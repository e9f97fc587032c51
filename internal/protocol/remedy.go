package protocol

import (
	"crypto/tls"
	"errors"
	"regexp"
	"strings"
)

// ErrClientClosed is returned by Ask, possibly wrapped, if the program has closed the client that
// the Pool uses.
var ErrClientClosed = errors.New("the client of this server is closed")

// Remedy returns advice on how to fix the cause of err, or "" if the cause is unknown. If permanent
// is true, retries fail until the cause is fixed. If permanent is false, a later retry may succeed
// without a fix.
func Remedy(err error) (remedy string, permanent bool) {
	if err == nil {
		return "", false
	}
	if errors.Is(err, ErrClientClosed) {
		return "close the Locker before its clients", true
	}
	if lacking := (*unsupported)(nil); errors.As(err, &lacking) {
		return lacking.remedy, true
	}
	if errors.Is(err, ErrUnsupported) {
		return "", true
	}
	if errors.As(err, new(*tls.CertificateVerificationError)) || errors.As(err, new(tls.RecordHeaderError)) {
		return "check the TLS settings of the client and of the server", true
	}
	// The server hangs up after this reply, so the client often sends its next command twice. Without a login, no attempt has had
	// an effect.
	if unknown, found := errors.AsType[*unknownOutcome](err); found && refusedWith(unknown.err, unauthenticated) {
		err = unknown.err
	}
	var refusal *ServerError
	if !errors.As(err, &refusal) {
		return "", false
	}
	if remedy := refusal.commandRemedy(); remedy != "" {
		return remedy, true
	}
	cause, reply := refusal.cause(), withoutArguments(refusal.Message)
	for _, r := range remedies {
		if strings.HasPrefix(cause, r.code) && strings.Contains(reply, r.text) {
			return r.remedy, r.permanent
		}
	}
	return "", false
}

// unauthenticated begins the reply that takes the place of NOAUTH for a command with over ten arguments.
const unauthenticated = "ERR Protocol error: unauthenticated"

// scriptError matches the text that Redis 6 puts before the error of a command in a script.
var scriptError = regexp.MustCompile(`^(?:ERR Error running script \(.*?\): )?(?:@user_script: ?\d+: )+-?([A-Z]{3,} .*)`)

// cause returns the reply, beginning with the error code of the command that the server has refused.
func (e *ServerError) cause() string {
	if match := scriptError.FindStringSubmatch(e.Message); match != nil {
		return match[1]
	}
	return e.Message
}

const (
	givePermissions = "give the user the permissions in https://github.com/redlatch/redlatch/blob/main/docs/operating.md"
	needsPassword   = "this server requires a password"
	checkPassword   = "correct the user name and the password"
	allowScripts    = "the server, or a proxy before it, must allow the commands EVAL and EVALSHA"
	ifSentinel      = "; if the server is a Sentinel, use a Sentinel client with the name of the master"
	noCluster       = "this server is not part of a Redis Cluster: do not use a cluster client"
)

// remedies lists known error replies. A reply matches an entry if it begins with the entry's code
// and contains the entry's text.
var remedies = []struct {
	code, text string
	permanent  bool
	remedy     string
}{
	{"WRONGPASS", "", true, checkPassword},
	{"NOAUTH", "", true, needsPassword},
	{unauthenticated, "", true, needsPassword},
	{"ERR", "invalid password", true, checkPassword},
	{"ERR", "AUTH", true, "this server has no password: connect without one"},
	{"NOPERM", "", true, givePermissions},
	{"ERR", "The user executing the script", true, givePermissions},
	{"ERR", "ACL failure in script", true, givePermissions},
	{"DENIED", "", true, "the server accepts only local clients while it has no password"},
	{"MOVED", "", true, "this client knows only one server of a Redis Cluster: use a cluster client"},
	{"CROSSSLOT", "", true, "even a cluster client needs all keys of a lock in one slot: use a name with the hash tag {redlatch} for WithRestartGuard, or else with a hash tag such as {job} if the client adds a prefix to keys"},
	{"ERR", "SELECT is not allowed in cluster mode", true, "a Redis Cluster has only the database 0"},
	{"ERR", "DB index is out of range", true, "the server has no such database"},
	{"ERR", "cluster support disabled", true, noCluster},
	{"ERR", "unknown command", true, allowScripts},
	{"ERR", "not supported", true, allowScripts},
	{"ERR", "unsupported", true, allowScripts},
	{"ERR", "max number of clients", false, "raise maxclients, or use fewer connections"},
	{"WRONGTYPE", "", false, "this key holds other data: use another name for the lock"},
	{"READONLY", "", false, "this server is a replica: use its master"},
	{"MASTERDOWN", "", false, "this server is a replica: use its master"},
	{"CLUSTERDOWN", "", false, "repair the Redis Cluster"},
	{"OOM", "", false, "raise maxmemory, or keep other data elsewhere"},
	{evictionCode, "", false, evictionRemedy},
	{"MISCONF", "", false, "the server cannot write to its disk: read its log"},
	{"NOREPLICAS", "", false, "connect the replicas that min-replicas-to-write requires"},
	{"LOADING", "", false, "wait until the server has loaded its data"},
	{"BUSY", "", false, "find the script that blocks the server"},
}
