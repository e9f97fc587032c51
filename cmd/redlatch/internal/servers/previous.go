package servers

import (
	"slices"

	"github.com/redlatch/redlatch/internal/display"
)

// NewPrevious returns the configuration of the servers before a move. It has no clients until [New] or [NewJoint]
// receives it as Access.Previous. Both configurations then share the certificates, whose files can be read only once.
func NewPrevious(list string, access Access) (*Configuration, error) {
	c := &Configuration{nodeTimeout: access.NodeTimeout, isPrevious: true}
	var err error
	c.from, err = c.add(list, access)
	return c, err
}

// MovesNothing reports whether c consists of one list with the same servers as c.Previous.
func (c *Configuration) MovesNothing() bool {
	if c.Previous == nil || c.to != 0 || len(c.Previous.Servers) != len(c.Servers) {
		return false
	}
	leaves := func(old *Server) bool { return !slices.ContainsFunc(c.Servers, old.isSame) }
	return !slices.ContainsFunc(c.Previous.Servers, leaves)
}

// allServers returns the servers of c, and those that only c.Previous has.
func (c *Configuration) allServers() []*Server {
	all := slices.Clone(c.Servers)
	if c.Previous == nil {
		return all
	}
	for _, s := range c.Previous.Servers {
		if !slices.Contains(all, s) {
			all = append(all, s)
		}
	}
	return all
}

// adoptPrevious sets c.Previous. A server in both configurations keeps the settings that it has in c, because its URL
// can come from a variable, and contain passwords that the command line must not.
func (c *Configuration) adoptPrevious(access Access) {
	c.Previous = access.Previous
	if c.Previous == nil {
		return
	}
	for i, old := range c.Previous.Servers {
		if j := slices.IndexFunc(c.Servers, old.canShare); j >= 0 {
			c.Previous.Servers[i] = c.Servers[j]
		} else if j := slices.IndexFunc(c.Servers, old.differsInDatabase); j >= 0 {
			access.warnf("%s in --previous is another database than %s: check that the locks were stored there",
				display.Text(old.Name), display.Text(c.Servers[j].Name))
		}
	}
}

// canShare reports whether s can use the client of the other server. It cannot if its URL asks for another user, or for
// TLS that the other client lacks.
func (s *Server) canShare(other *Server) bool {
	ownUser := s.options.Username != "" && s.options.Username != other.options.Username
	ownTLS := s.transport.encrypted && !other.transport.encrypted && !other.transport.plain
	return s.isSame(other) && !ownUser && !ownTLS
}

// differsInDatabase reports whether two addresses name different databases of one server.
func (s *Server) differsInDatabase(other *Server) bool {
	a, b := s.options, other.options
	return a.DB != b.DB && a.MasterName == b.MasterName && slices.ContainsFunc(a.Addrs, among(b.Addrs))
}
