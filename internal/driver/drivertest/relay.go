package drivertest

import (
	"bytes"
	"net"
	"sync/atomic"
	"testing"
)

// A relay forwards connections to a server, and counts them.
type relay struct {
	addr           string
	opened, closed atomic.Int32
	requests       atomic.Int32           // how often a client has written
	full           atomic.Bool            // new connections are closed at once
	lose           atomic.Pointer[string] // see loseReplyTo
}

func newRelay(t testing.TB, server string) *relay {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	r := &relay{addr: listener.Addr().String()}
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			r.opened.Add(1)
			go r.serve(client, server)
		}
	}()
	return r
}

// loseReplyTo makes the relay close the connection in place of the reply to the next command that contains word.
func (r *relay) loseReplyTo(word string) { r.lose.Store(&word) }

func (r *relay) serve(client net.Conn, addr string) {
	defer r.closed.Add(1)
	defer client.Close()
	if r.full.Load() {
		return
	}
	server, err := net.Dial("tcp", addr)
	if err != nil {
		return
	}
	var lost atomic.Bool
	go forward(server, client, func([]byte) bool { return !lost.Load() })
	forward(client, server, func(request []byte) bool {
		r.requests.Add(1)
		if word := r.lose.Load(); word != nil && bytes.Contains(request, []byte(*word)) {
			lost.Store(r.lose.CompareAndSwap(word, nil))
		}
		return true
	})
}

// forward copies data until a connection fails or allow returns false. It then closes both connections.
func forward(from, to net.Conn, allow func([]byte) bool) {
	defer from.Close()
	defer to.Close()
	buffer := make([]byte, 32<<10)
	for {
		n, err := from.Read(buffer)
		if err != nil || !allow(buffer[:n]) {
			return
		}
		if _, err := to.Write(buffer[:n]); err != nil {
			return
		}
	}
}
