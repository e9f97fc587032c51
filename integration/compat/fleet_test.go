package compat

import (
	"io"
	"net"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/redlatch/redlatch/integration/servers"
)

// Three processes of the last release and three of today contend for one lock. The third server is distant.
func TestMixedFleetOnThreeServers(t *testing.T) {
	for _, kind := range []struct {
		name  string
		start func(*site, version) *process
	}{
		{"plain", func(s *site, v version) *process { return s.worker(v, "-plain") }},
		{"fenced", func(s *site, v version) *process { return s.worker(v) }},
		{"WithValue", (*site).releaserByValue},
	} {
		t.Run(kind.name, func(t *testing.T) {
			s := newSite(t, 3)
			s.delayLast(10 * time.Millisecond)
			var fleet []*process
			for range 3 {
				fleet = append(fleet, kind.start(s, release), kind.start(s, today))
			}
			s.takeTurns(fleet)
		})
	}
}

// takeTurns keeps all processes in contention until each one has had enough turns, and then lets each one finish its last
// turn. A turn lasts until the other processes are in a wait queue, so a busy machine starves no process.
func (s *site) takeTurns(fleet []*process) {
	const enough, limit = 15, 1000 // turns of each process
	for _, p := range fleet {
		p.send("lock")
	}
	turns := make([]int, len(fleet))
	for slices.Min(turns) < enough {
		holder := s.awaitHolder(fleet)
		s.until("all other processes in a wait queue", func() bool {
			s.wantWaiting(fleet...) // any further line is a second holder
			return slices.ContainsFunc(s.nodes, func(node *servers.Server) bool { return len(s.queue(node)) >= len(fleet)-1 })
		})
		if turns[holder]++; turns[holder] > limit {
			s.Fatalf("got the turns %v, want %d for each process", turns, enough)
		}
		fleet[holder].send("unlock\nlock")
	}
	s.Logf("turns %v", turns)
	for range fleet {
		holder := s.awaitHolder(fleet)
		s.wantWaiting(fleet...)
		fleet[holder].send("unlock")
	}
	for _, p := range fleet {
		p.succeed()
	}
}

// awaitHolder returns the index of the next process that reports the lock.
func (s *site) awaitHolder(fleet []*process) (holder int) {
	s.until("a holder", func() bool {
		holder = slices.IndexFunc(fleet, func(p *process) bool {
			select {
			case _, running := <-p.lines:
				if !running {
					s.Fatalf("%v: got %v, want a running process", p.cmd, p.cmd.ProcessState)
				}
				return true
			default:
				return false
			}
		})
		return holder >= 0
	})
	return holder
}

// releaserByValue starts the program testdata/byvalue with the library of v.
func (s *site) releaserByValue(v version) *process {
	source, err := filepath.Abs("testdata/byvalue/main.go")
	must(s.T, err)
	return start(s.T, nil, v.build(s.T, "byvalue", source), s.addresses...)
}

// delayLast makes new processes reach the last server through a proxy that delays each request.
func (s *site) delayLast(delay time.Duration) {
	last := len(s.addresses) - 1
	address := s.addresses[last]
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(s.T, err)
	s.Cleanup(func() { listener.Close() })
	go func() {
		for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
			go relay(client, address, delay)
		}
	}()
	s.addresses[last] = listener.Addr().String()
}

// relay connects a client with the server at the address, until one of the two closes its connection.
func relay(client net.Conn, address string, delay time.Duration) {
	defer client.Close()
	server, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	go func() {
		defer server.Close()
		buffer := make([]byte, 1<<16)
		for n, err := client.Read(buffer); err == nil; n, err = client.Read(buffer) {
			time.Sleep(delay)
			server.Write(buffer[:n])
		}
	}()
	io.Copy(client, server)
}
