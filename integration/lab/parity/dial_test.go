package main

import (
	"net"
	"testing"
)

// A connection from before the load counts only if it is closed, and a second Close does not count.
func TestDialerCounts(t *testing.T) {
	server, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	d := newDialer(Access{})
	dial := func() net.Conn {
		conn, err := d.dial(t.Context(), "tcp", server.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		return conn
	}
	first, second := dial(), dial()
	d.resetChanges()
	first.Close()
	first.Close()
	second.Close()
	dial()
	if got, want := d.connections(), (Connections{Peak: 2, Opened: 1, Closed: 2}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
