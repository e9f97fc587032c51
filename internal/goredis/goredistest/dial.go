package goredistest

import (
	"context"
	"net"
)

// DialToTheEnd is a dialer that ignores its context, for clients with a single connection. On a busy machine, a context
// can end during a dial, and go-redis would then return that dial's error to the following calls.
func DialToTheEnd(_ context.Context, network, addr string) (net.Conn, error) {
	return net.Dial(network, addr)
}
