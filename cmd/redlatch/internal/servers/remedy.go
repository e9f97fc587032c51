package servers

import (
	"errors"
	"net"
	"os"
	"strings"

	"github.com/redlatch/redlatch/cmd/redlatch/internal/wording"
	"github.com/redlatch/redlatch/internal/lock/request"
	"github.com/redlatch/redlatch/internal/protocol"
)

// remedies maps Redis error codes to advice on which command-line flag fixes the error.
var remedies = []struct{ code, remedy string }{
	{"WRONGPASS", "correct the user name in --redis, or the password: see --password-file"},
	{"MOVED", "use the URL of a Redis Cluster: redis://host:port?cluster=true"},
}

// remedyOf returns a text in parentheses that tells how to correct a server's error. It returns "" if no remedy is
// known.
func remedyOf(err error) string {
	if errors.As(err, new(*diagnosed)) { // the text contains the remedy
		return ""
	}
	if unknown := new(net.DNSError); errors.As(err, &unknown) && unknown.IsNotFound {
		return " (correct the name of the host in --redis)"
	}
	var failed *net.OpError
	if errors.As(err, &failed) && failed.Op == "dial" {
		return " (start the server, or correct --redis)"
	}
	if hasCode(err, "NOAUTH") || hasCode(err, "ERR Protocol error: unauthenticated") {
		return " (" + passwordRemedy() + ")"
	}
	for _, r := range remedies {
		if hasCode(err, r.code) {
			return " (" + r.remedy + ")"
		}
	}
	if remedy, _ := protocol.Remedy(err); remedy != "" {
		return " (" + wording.Constant(remedy) + ")"
	}
	return ""
}

// passwordRemedy tells how to pass a password that is missing.
func passwordRemedy() string {
	if nested := os.Getenv("REDLATCH_VALUE") != ""; nested {
		return "the outer redlatch run removes passwords from the environment: use REDLATCH_PASSWORD_FILE or --password-file"
	}
	return "set the password with --password-file or REDLATCH_PASSWORD"
}

// advice is like remedyOf, for an error of s. It also suggests TLS for a server that has been silent from the
// start, because some managed servers ignore a client without TLS.
func (s *Server) advice(err error) string {
	remedy := remedyOf(err)
	if remedy == "" && request.Unanswered(err) && s.mightNeedTLS() {
		return " (if the server requires TLS, use rediss://)"
	}
	return remedy
}

// mightNeedTLS reports whether s has never replied to a client that uses TCP without TLS.
func (s *Server) mightNeedTLS() bool {
	usesTCP := isHostPort(s.options.Addrs[0])
	return usesTCP && !s.transport.encrypted && !s.contact.made.Load()
}

// hasCode reports whether err is or wraps an error reply with the given code. A code in a quoted name does not count.
func hasCode(err error, code string) bool {
	return strings.HasPrefix(err.Error(), code+" ") || strings.Contains(err.Error(), ": "+code+" ")
}
