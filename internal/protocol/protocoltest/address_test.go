package protocoltest_test

import (
	"net"
	"testing"

	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
)

func TestUnusedAddr(t *testing.T) {
	addr := protocoltest.UnusedAddr(t)
	if conn, err := net.Dial("tcp", addr); err == nil {
		conn.Close()
		t.Error("a server answers, want a refused connection")
	}
	listener, err := net.Listen("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	listener.Close()
}
