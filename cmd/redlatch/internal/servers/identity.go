package servers

import (
	"fmt"
	"net"
	"net/netip"
	"path"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch/internal/display"
	"github.com/redlatch/redlatch/quorum"
)

// nameOf returns a name that identifies a server, without its password.
func nameOf(o *redis.UniversalOptions) string {
	name := o.Addrs[0]
	switch {
	case o.MasterName != "":
		name = o.MasterName
	case o.IsClusterMode:
		name = "cluster " + name
	}
	if o.DB != 0 {
		name = fmt.Sprintf("%s/%d", name, o.DB)
	}
	return name
}

// place returns the index of s in c.Servers, and adds s if it is new. The set contains the earlier servers of the same list.
func (c *Configuration) place(s *Server, listed quorum.Set, access Access) (int, error) {
	name := display.Text(s.Name)
	for _, i := range listed.Nodes() {
		switch other := c.Servers[i]; {
		case s.options.MasterName != "" && nameOf(other.options) == s.Name:
			return 0, fmt.Errorf("%s is listed twice: add further Sentinels with &addr=host:port, and give different masters different names", name)
		case other.Name == s.Name:
			return 0, fmt.Errorf("%s is listed twice: list each server once", name)
		case other.isSame(s):
			return 0, fmt.Errorf("%s and %s are the same server: list each server once", display.Text(other.Name), name)
		case s.options.MasterName == other.options.MasterName && slices.ContainsFunc(s.options.Addrs, among(other.options.Addrs)):
			access.warnf("%s and %s are on one server, and fail together: list independent servers", display.Text(other.Name), name)
		}
	}
	if i := slices.IndexFunc(c.Servers, s.isSame); i >= 0 {
		return i, c.Servers[i].merge(s, access)
	}
	if len(c.Servers) == quorum.MaxNodes {
		return 0, fmt.Errorf("too many servers: list at most %d", quorum.MaxNodes)
	}
	c.Servers = append(c.Servers, s)
	return len(c.Servers) - 1, nil
}

// isSame reports whether the addresses of two servers show that they lead to the same keys.
func (s *Server) isSame(other *Server) bool {
	a, b := s.options, other.options
	return a.MasterName == b.MasterName && a.IsClusterMode == b.IsClusterMode && a.DB == b.DB && slices.ContainsFunc(a.Addrs, among(b.Addrs))
}

// merge adds the settings of the same server in --to.
func (s *Server) merge(other *Server, access Access) error {
	a, b := s.options, other.options
	if s.transport.encrypted != other.transport.encrypted {
		return fmt.Errorf("%s is listed with and without TLS: use the same URL in both lists", display.Text(s.Name))
	}
	if a.Username != b.Username || a.Password != b.Password || a.SentinelUsername != b.SentinelUsername || a.SentinelPassword != b.SentinelPassword ||
		a.Protocol != b.Protocol || s.clientName != other.clientName || s.transport != other.transport {
		access.warnf("%s: the user, the password or the parameters in --to are ignored, because --from has others", display.Text(s.Name))
	}
	a.Addrs = append(a.Addrs, slices.DeleteFunc(b.Addrs, among(a.Addrs))...)
	limitTimeouts(a, b.Simple())
	return nil
}

// among returns a function that reports whether an address is among addrs, in any spelling.
func among(addrs []string) func(string) bool {
	return func(addr string) bool {
		return slices.ContainsFunc(addrs, func(other string) bool { return canonical(other) == canonical(addr) })
	}
}

// canonical returns the same text for all spellings of host:port. It does not resolve names.
func canonical(addr string) string {
	host, port, err := net.SplitHostPort(addr)
	if err != nil || strings.HasPrefix(addr, "/") {
		return path.Clean(addr)
	}
	host = strings.TrimSuffix(strings.ToLower(host), ".")
	if ip, err := netip.ParseAddr(host); err == nil {
		host = ip.Unmap().String()
	} else if host == "localhost" {
		host = "127.0.0.1"
	}
	return net.JoinHostPort(host, strings.TrimLeft(port, "0"))
}
