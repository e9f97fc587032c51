package servers

import (
	"crypto/tls"
	"io"
	"net"
	"testing"
	"time"
)

// A port can accept connections with and without TLS. The answer to the plain PING must not end a slow handshake.
func TestSlowHandshakeOnPortForBoth(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	reported := make(chan struct{})
	go func() {
		handshake, err := listener.Accept()
		if err != nil {
			return
		}
		defer handshake.Close()
		if ping, err := listener.Accept(); err == nil {
			defer ping.Close()
			io.WriteString(ping, "+PONG\r\n")
			<-reported
			io.WriteString(handshake, "late reply")
			io.Copy(io.Discard, handshake)
		}
	}()
	addr := listener.Addr().String()
	dial := transport{config: &tls.Config{}}.dialer([]string{addr}, time.Minute, time.Millisecond, func(string) { close(reported) })
	_, err = dial(t.Context(), "tcp", addr)
	if header, ok := err.(tls.RecordHeaderError); !ok || string(header.RecordHeader[:]) != "late " {
		t.Errorf("got %v, want a handshake that has read the late reply", err)
	}
}
