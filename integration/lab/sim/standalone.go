package sim

import "time"

// A Server is a single simulated server with a correct clock. A test compares its replies with the replies of real
// servers.
type Server struct {
	server server
	start  time.Time
}

// NewServer returns a server that has no keys and has loaded no scripts.
func NewServer() *Server {
	s := &Server{
		server: server{
			spec: nodeSpec{rate: 1, clock: 2 * time.Hour}, keyGone: func(key, time.Duration) {},
			subscribers: func(string) int { return 0 }, publish: func(string, string, time.Duration) int { return 0 },
			tokenByClock: func(int, clockToken) {},
		},
		start: time.Now(),
	}
	s.server.firstStart()
	return s
}

// Do runs a command, and returns the reply in the same form as a [protocol.Commander]. It supports only the commands that
// package protocol sends for one of the [Locks].
func (s *Server) Do(args ...any) (any, error) { return s.server.do(time.Since(s.start), args) }

// Flush removes all scripts.
func (s *Server) Flush() { s.server.incarnation.scripts = scriptSet{} }

// Locks returns the names of two locks that simulated servers support.
func Locks() [2]string { return [2]string(lockNames[:]) }
