package protocoltest_test

import (
	"bufio"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
)

// After Demote, the proxy must deliver the server's outstanding replies before it sends any
// READONLY error.
func TestDemoteKeepsTheOrderOfReplies(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	received, reply := make(chan struct{}), make(chan struct{})
	go func() { // a server that answers one PING once the reply channel is closed
		conn, err := listener.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		conn.Read(make([]byte, 100))
		close(received)
		<-reply
		io.WriteString(conn, "+PONG\r\n")
	}()
	proxy := protocoltest.NewProxy(t, listener.Addr().String())
	client, err := net.Dial("tcp", proxy.Addr())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	io.WriteString(client, "*1\r\n$4\r\nPING\r\n")
	<-received
	proxy.Demote()
	io.WriteString(client, "*2\r\n$3\r\nDEL\r\n$1\r\na\r\n")
	close(reply)
	replies := bufio.NewReader(client)
	for _, want := range []string{"+PONG", "-READONLY"} {
		if got, err := replies.ReadString('\n'); !strings.HasPrefix(got, want) {
			t.Errorf("got the reply %q, %v, want %s", got, err, want)
		}
	}
}
