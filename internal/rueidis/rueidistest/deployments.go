package rueidistest

import (
	"fmt"
	"net"
	"testing"

	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
)

// NewCluster returns the address of a server that claims to be the only master of a Redis Cluster.
func NewCluster(t *testing.T) string {
	server := protocoltest.NewServer(t)
	host, port, _ := net.SplitHostPort(server.Addr())
	server.Answer("CLUSTER", fmt.Sprintf("*1\r\n*3\r\n:0\r\n:16383\r\n*3\r\n+%s\r\n:%s\r\n+id", host, port))
	return server.Addr()
}

// NewSentinel returns the address of a server that claims to be a Sentinel, and names itself as the master.
func NewSentinel(t *testing.T) string {
	server := protocoltest.NewServer(t)
	host, port, _ := net.SplitHostPort(server.Addr())
	server.Answer("SENTINEL", fmt.Sprintf("*2\r\n+%s\r\n+%s", host, port))
	server.Answer("ROLE", "*1\r\n+master")
	return server.Addr()
}
