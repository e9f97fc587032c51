package asone

import (
	"math/rand/v2"
	"sync"
	"time"

	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool/memory"
)

// A state says whether a server works, or how it fails.
type state int

const (
	healthy    state = iota
	down             // refuses connections
	downSlowly       // refuses connections, which the client reports only after its retries
	hung             // accepts requests, but does not answer
	full             // rejects requests that need memory
	restarted        // has just lost its data, so the restart guard or the pause rejects new locks
)

const (
	zones = 3

	tripWithinZone   = 200 * time.Microsecond
	tripBetweenZones = 2 * time.Millisecond
)

// A server is a lock server with the links of its clients. It is safe for concurrent use.
type server struct {
	zone      int
	extraTrip time.Duration // added to each round trip
	store     *store

	mu    sync.Mutex
	state state   // guarded by mu
	links []*link // guarded by mu
}

// newServer returns a healthy server, which is past the waiting period of the restart guard.
func newServer(zone int, extraTrip time.Duration) *server {
	return &server{zone: zone, extraTrip: extraTrip, store: &store{Node: memory.New()}}
}

// connect returns a new link for a client in the given zone.
func (s *server) connect(zone int) *link {
	trip := tripBetweenZones
	if zone == s.zone {
		trip = tripWithinZone
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	l := &link{
		Faulty: protocoltest.Wrap(s.store),
		trip:   trip + s.extraTrip,
		random: rand.New(rand.NewPCG(uint64(s.zone), uint64(len(s.links)))),
	}
	l.follow(s.state)
	s.links = append(s.links, l)
	return l
}

// enter changes the state of the server, for present and future clients.
func (s *server) enter(next state) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.state = next
	s.store.full.Store(next == full)
	if next == restarted {
		s.store.Clear()
	}
	for _, l := range s.links {
		l.follow(next)
	}
}
