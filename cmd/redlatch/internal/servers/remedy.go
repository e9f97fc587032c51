package servers

import (
	"errors"
	"net"
	"strings"

	"github.com/redlatch/redlatch/cmd/redlatch/internal/wording"
	"github.com/redlatch/redlatch/pool"
)

// remedies maps Redis error codes to advice on which command-line flag fixes the error.
var remedies = []struct{ code, remedy string }{
	{"NOAUTH", "set the password with --password-file or REDLATCH_PASSWORD"},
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
	for _, r := range remedies {
		if text := err.Error(); strings.HasPrefix(text, r.code+" ") || strings.Contains(text, ": "+r.code+" ") { // not in a quoted name
			return " (" + r.remedy + ")"
		}
	}
	if remedy, _ := pool.Remedy(err); remedy != "" {
		return " (" + wording.Constant(remedy) + ")"
	}
	return ""
}
