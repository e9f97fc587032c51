package search

import (
	"bufio"
	"bytes"
	"io"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/alicebob/miniredis/v2"
	resp "github.com/alicebob/miniredis/v2/server"
)

// A server is a miniredis at the end of a network with delays. It opens no socket.
type server struct {
	*miniredis.Miniredis
	roundTrip            time.Duration
	dialTrips            int           // the round trips of a dial
	busy                 time.Duration // the duration of each slow command
	busySince            time.Time
	stallStart, stallEnd time.Time
	trace                func(event string)

	commands, dials atomic.Int64
	identity        atomic.Pointer[identity]
	scripts         scriptLog

	links []*link // one for each process

	mu   sync.Mutex
	dead bool // guarded by mu
}

func newServer(s *setup, trace func(event string)) *server {
	m := miniredis.NewMiniRedis()
	m.ClockTTL(true)
	first, err := m.Dial() // starts the server without a listener
	if err != nil {
		panic(err)
	}
	first.Close()
	result := &server{Miniredis: m, roundTrip: s.roundTrip, dialTrips: s.dialTrips, busy: s.busy, trace: trace}
	result.identity.Store(oldIdentity())
	m.Server().SetPreHook(func(peer *resp.Peer, command string, args ...string) bool {
		result.scripts.record(command, args)
		denied := s.noChannels && (command == "SUBSCRIBE" || command == "PUBLISH")
		if denied {
			peer.WriteError("NOPERM No permissions to access a channel")
		}
		return denied || command == "INFO" && result.tell(peer, args)
	})
	for range s.processes {
		result.links = append(result.links, &link{server: result})
	}
	return result
}

// tell answers INFO with the given arguments, and returns false if it leaves the command to miniredis.
func (s *server) tell(peer *resp.Peer, args []string) bool {
	text := s.identity.Load().info(strings.Join(args, " "))
	if text != "" {
		peer.WriteBulk(text)
	}
	return text != ""
}

// connections counts the connections that neither end has closed.
func (s *server) connections() (open int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range s.links {
		for _, c := range l.conns {
			if c.in.isOpen() {
				open++
			}
		}
	}
	return open
}

// commandArrival counts the library's commands in data, and returns when the server runs them.
func (s *server) commandArrival(data []byte) time.Time {
	beginsCommand := bytes.HasPrefix(data, []byte("*"))       // a long script takes several writes
	keepsAlive := bytes.HasSuffix(data, []byte("\nPING\r\n")) // rueidis pings each idle connection once a second
	if beginsCommand && !keepsAlive && !bytes.Contains(data, []byte(page)) {
		stars := bytes.Count(data, []byte("\r\n*\r\n")) // arguments, which begin no command
		s.commands.Add(int64(1 + bytes.Count(data, []byte("\r\n*")) - stars))
		s.traceCommand(data)
	}
	t := time.Now().Add(s.oneWay())
	t = t.Add(s.blockedFor(t))
	if t.After(s.stallStart) && t.Before(s.stallEnd) {
		t = s.stallEnd
	}
	return t.Add(rand.N(reordering))
}

// reordering is the time within which a server that was blocked reads its connections, in any order.
const reordering = 20 * time.Microsecond

// replyArrival returns when a reply reaches the client.
func (s *server) replyArrival([]byte) time.Time {
	now := time.Now()
	return now.Add(s.blockedFor(now) + s.oneWay())
}

// blockedFor returns the remaining time of the slow command that runs at t, or 0. Slow commands come in pairs. Like Redis,
// the server runs the waiting commands between the two, but sends their replies only after the second one.
func (s *server) blockedFor(t time.Time) time.Duration {
	if s.busy == 0 {
		return 0
	}
	phase := t.Sub(s.busySince) % (s.busy * 5 / 2)
	if phase >= 2*s.busy {
		return 0
	}
	return s.busy - phase%s.busy
}

func (s *server) oneWay() time.Duration { return scale(s.roundTrip, .45+rand.Float64()/10) }

func (s *server) traceCommand(data []byte) {
	if !*tracing {
		return
	}
	var text []byte
	for line := range bytes.SplitSeq(data, []byte("\r\n")) {
		if len(line) > 0 && line[0] != '*' && line[0] != '$' {
			text = append(text, ' ')
			text = append(text, bytes.TrimSpace(line[:min(len(line), 14)])...)
		}
	}
	s.trace("is sent" + string(text))
}

// die closes all connections, and makes the server refuse new ones.
func (s *server) die() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dead = true
	for _, l := range s.links {
		for _, c := range l.conns {
			c.Close()
		}
	}
}

// replace restarts the server, and blocks for the outage. During a restart, the address refuses connections. During a
// failover, the address is silent, and the old connections remain open and silent for good.
func (s *server) replace(how string, outage time.Duration) {
	s.trace("is replaced")
	if how == failover {
		for _, l := range s.links {
			l.drop(outage)
		}
	} else {
		s.die()
	}
	s.Server().Dispatch(resp.NewPeer(bufio.NewWriter(io.Discard)), []string{"SCRIPT", "FLUSH"})
	if how == empty || how == lostWrites {
		s.FlushAll()
	}
	s.identity.Store(s.identity.Load().successor(how, time.Now().Add(outage)))
	time.Sleep(outage) // in virtual time
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dead = false
}

// sleep waits for the duration d, and returns false if stop is closed earlier.
func sleep(stop <-chan struct{}, d time.Duration) bool {
	if d <= 0 {
		return true
	}
	select {
	case <-time.After(d):
		return true
	case <-stop:
		return false
	}
}
