package servers

import (
	"bufio"
	"encoding/binary"
	"io"
	"net"
	"strconv"
	"sync/atomic"
)

// senderOffset is the position of the sender's port, which has two bytes, in a message on the cluster bus.
const senderOffset = 10

// A bus forwards the messages between the servers of a Redis Cluster on the host network. It can split the cluster
// without the privileges that a firewall needs.
type bus struct {
	isolated atomic.Pointer[Server] // the bus drops all messages from and to this server
}

// listen starts a proxy for the cluster bus of s, and returns the proxy's port. The proxy accepts connections until the
// test ends.
func (b *bus) listen(t TB, s *Server) (port string, err error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	t.Cleanup(func() { listener.Close() })
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go b.forward(conn, s)
		}
	}()
	return strconv.Itoa(listener.Addr().(*net.TCPAddr).Port), nil
}

// forward connects another server to s, until one of the two servers closes its connection.
func (b *bus) forward(from net.Conn, s *Server) {
	defer from.Close()
	messages := bufio.NewReader(from)
	header, err := messages.Peek(senderOffset + 2)
	if err != nil {
		return
	}
	sender := strconv.Itoa(int(binary.BigEndian.Uint16(header[senderOffset:])))
	port, _ := strconv.Atoi(s.port)
	to, err := net.Dial("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(port+clusterBus)))
	if err != nil {
		return
	}
	defer to.Close()
	cut := func() bool {
		isolated := b.isolated.Load()
		return isolated != nil && (isolated == s || isolated.port == sender)
	}
	go func() {
		io.Copy(lossyWriter{from, cut}, to)
		from.Close()
	}()
	io.Copy(lossyWriter{to, cut}, messages)
}

// A lossyWriter discards its input while cut returns true.
type lossyWriter struct {
	to  io.Writer
	cut func() bool
}

func (w lossyWriter) Write(p []byte) (int, error) {
	if w.cut() {
		return len(p), nil
	}
	return w.to.Write(p)
}
