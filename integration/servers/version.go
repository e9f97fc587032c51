package servers

// Redis60 reports whether the server runs Redis 6.0. That version has no permissions for channels, does not name
// subcommands in its statistics, and cannot change its port while it runs.
func (s *Server) Redis60() bool { return s.image == "redis:6.0" }
