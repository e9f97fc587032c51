package protocol

import (
	"regexp"
	"slices"
	"strings"
)

// withoutArguments removes the arguments of the refused command from an error reply. They include the name of a lock,
// which must not decide what the reply means.
func withoutArguments(reply string) string {
	reply, _, _ = strings.Cut(reply, ", with args beginning with")
	return reply
}

// namedCommand matches the replies that name a command that is unknown or denied.
var namedCommand = regexp.MustCompile("^(?:ERR (?:unknown|unsupported) command|NOPERM .*? to run the) ['`\"](\\w+)")

// command returns the refused command in lower case, or "" if the reply names no command.
func (e *ServerError) command() string {
	if match := namedCommand.FindStringSubmatch(e.cause()); match != nil {
		return strings.ToLower(match[1])
	}
	return ""
}

// refusesSetUp reports whether the server has refused a command that client libraries send when they connect. Not every
// driver can tell such a reply from the reply to its own command.
func (e *ServerError) refusesSetUp() bool {
	return slices.Contains([]string{"auth", "client", "cluster", "hello", "readonly", "select", "sentinel"}, e.command())
}

// commandRemedy returns the advice for a reply that names a command, or "" if the general advice applies.
func (e *ServerError) commandRemedy() string {
	const allow = "the server, or a proxy before it, must allow this command"
	const setUp = ", which the client sends when it connects"
	switch command, denied := e.command(), strings.HasPrefix(e.cause(), "NOPERM"); {
	case denied && e.refusesSetUp():
		return givePermissions + ", and allow this command" + setUp
	case denied, command == "":
		return ""
	case command == "select":
		return "the server has only the database 0"
	case command == "sentinel":
		return "this server is not a Sentinel: use the address of a Sentinel, or leave out the name of the master"
	case command == "cluster":
		return noCluster
	case e.refusesSetUp():
		return allow + setUp
	case command == "eval", command == "evalsha":
		return allowScripts + ifSentinel
	case command == "set":
		return allow + ifSentinel
	}
	return allow
}
