package checkup

import (
	"regexp"
	"strings"

	"github.com/redlatch/redlatch/internal/message"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/quorum"
)

// These values of Ability.Why do not come from a server.
const (
	unsupported  = "the driver does not support it"
	notProvided  = "the pool refuses it: " // the pool's own error follows
	needsTag     = "on a Redis Cluster, it requires the hash tag {redlatch} in the name of the lock"
	onRing       = "the client " + movesNames
	noHelperKeys = "the name is empty, longer than 1024 bytes, or has a brace but no hash tag such as {user}"
)

const (
	movesNames  = "moves names between servers" // also part of the error of such a pool
	onePoolEach = "use a client for one server, or pass one pool for each server to New"
	addTag      = `make {redlatch} the first hash tag of each name, as WithPrefix("app:{redlatch}:") does`
)

// An advice tells how to fix the error of a server.
type advice struct {
	err  error            // the error, if the style may have its own remedy
	text message.Constant // the library's remedy, or ""
	more message.Constant // a further remedy, which begins with "; "
}

// Word returns the advice in a form that can be appended to a message: "; use its master". It returns "" if no remedy
// is known.
func (a advice) Word(s message.Style) string {
	text := a.text.Word(s)
	if a.err != nil {
		text = s.Advice(a.err, string(a.text))
	}
	if text != "" {
		text = "; " + text
	}
	return text + a.more.Word(s)
}

// remedyOf returns the advice for a server's error, which may be nil. The second result is true if retries fail until
// the cause is fixed: see [protocol.Remedy].
func remedyOf(err error) (a advice, permanent bool) {
	text, permanent := protocol.Remedy(err)
	return advice{err: err, text: message.Constant(text)}, permanent
}

// remedy is like remedyOf, for the text of an error reply.
func remedy(refusal string) (a advice, permanent bool) {
	return remedyOf(&pool.ServerError{Message: refusal})
}

// remedy returns the advice for n.Error.
func (n *nodeResult) remedy() (a advice, permanent bool) {
	if a, permanent = remedyOf(n.err); a.text == "" { // the pool may have returned an error reply as a plain error
		a, permanent = remedy(n.Error)
		a.err = n.err
	}
	if a.text == "" && n.mute {
		a.text = "if the server requires TLS, turn TLS on in the client"
	}
	return a, permanent
}

// crossSlot matches the error code CROSSSLOT, but not a name that the server has quoted in its reply. It is a function,
// so that a program without a check links nothing of this package.
func crossSlot() *regexp.Regexp { return regexp.MustCompile(`(^|^ERR |: )CROSSSLOT\b`) }

// An option is the name of an option of a lock.
type option string

const (
	withFence option = "WithFence"
	withGuard option = "WithRestartGuard"
	withDelay option = "WithStartDelay"
)

// remedy is like the function remedy, for the reason why a node does not support the option.
func (o option) remedy(why string) (a advice, permanent bool) {
	leaveOut := "leave out " + message.Constant(o)
	if o == withGuard {
		leaveOut += " and use WithStartDelay"
	}
	switch {
	case why == needsTag:
		return advice{text: addTag + ", or " + leaveOut}, true
	case crossSlot().MatchString(why):
		return advice{text: "if the client adds a prefix to keys, give the lock a name with a hash tag such as {job}"}, true
	case why == onRing, strings.HasPrefix(why, notProvided) && strings.Contains(why, movesNames):
		return advice{text: onePoolEach}, true
	case why == noHelperKeys:
		return advice{text: "use another name"}, true
	case why == unsupported:
		return advice{text: "use a driver of redlatch, or " + leaveOut}, true
	case strings.HasPrefix(why, "UNGUARDED"), strings.HasPrefix(why, notProvided):
		return advice{text: "use another server, or " + leaveOut}, true
	case strings.HasPrefix(why, "NOPERM"): // a dry run reports every command that is denied to a script in this way
		a, _ = remedy(why)
		a.more = "; if the server does not let scripts do this, " + leaveOut
		return a, true
	}
	return remedy(why)
}

// misconfigured reports whether one of the locks has no quorum, for reasons that no retry removes.
func (s *Setup) misconfigured(nodes []nodeResult, targets []target) bool {
	for i := range targets {
		var no quorum.Set
		for j := range nodes {
			if s.neverVotes(&nodes[j], i) {
				no = no.With(j)
			}
		}
		if s.Rule.Judge(quorum.Votes{No: no}) == quorum.Lost {
			return true
		}
	}
	return false
}

// neverVotes reports whether node n refuses the locks of n.targets[target] until the configuration is corrected.
func (s *Setup) neverVotes(n *nodeResult, target int) bool {
	_, client := n.remedy()
	_, lock := remedy(n.targets[target].lock.Why)
	_, fences := withFence.remedy(n.targets[target].fences.Why)
	_, guard := withGuard.remedy(n.guarded(target).Why)
	return client || lock || fences && s.Fence || guard && s.Guard > 0
}
