package protocoltest

import (
	"net"
	"testing"
)

// UnusedAddr returns an address on 127.0.0.1 that refuses connections. The port is reserved until
// the test ends: a server can listen on it, but the operating system does not assign it to a
// program that asks for a free port.
func UnusedAddr(t testing.TB) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	// The port stays in use as long as this connection is open.
	client, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	server, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Close() })
	return listener.Addr().String()
}
