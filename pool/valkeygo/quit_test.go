package valkeygo_test

import (
	"context"
	"crypto/tls"
	"net"
	"testing"
	"time"

	"github.com/valkey-io/valkey-go"

	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	driver "github.com/redlatch/redlatch/pool/valkeygo"
)

type reportingConn struct {
	net.Conn
	onClose func()
}

func (c reportingConn) Close() error {
	defer c.onClose()
	return c.Conn.Close()
}

func TestSearchForAMasterLeavesNoDeadConnection(t *testing.T) {
	replica := protocoltest.NewServer(t)
	replica.Answer("SET", "-READONLY You can't write against a read only replica.")
	replica.Answer("BLPOP", "$-1")
	untilClosed, onClose := context.WithTimeout(t.Context(), 30*time.Second)
	defer onClose()
	dial := func(addr string, _ *net.Dialer, _ *tls.Config) (net.Conn, error) {
		conn, err := net.Dial("tcp", addr)
		return reportingConn{conn, onClose}, err
	}
	withoutPings := net.Dialer{KeepAlive: time.Hour} // a PING would find the closed connection after about two seconds
	client := newClient(t, replica.Addr(), valkey.ClientOption{DialFn: dial, Dialer: withoutPings})
	if _, err := driver.NewPool(hide(client)).Ask(t.Context(), acquire); err == nil {
		t.Fatal("the replica has granted the lock")
	}
	<-untilClosed.Done()
	pop := client.B().Blpop().Key("jobs").Timeout(1).Build()
	if err := client.Do(t.Context(), pop).Error(); err != valkey.Nil {
		t.Errorf("the program's BLPOP: got %v, want a null reply", err)
	}
}
