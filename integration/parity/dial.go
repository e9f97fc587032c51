package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"sync"
	"time"
)

// Access tells a client how to connect to a deployment.
type Access struct {
	Deployment     deployment
	Addrs          []string // the independent servers, the masters of the Cluster, or the Sentinel
	User, Password string
	Certificate    []byte // in PEM format; nil without TLS
}

// A dialer opens and counts all connections of a process. It is safe for concurrent use.
type dialer struct {
	tls *tls.Config // nil without TLS

	mu         sync.Mutex
	open, peak int // guarded by mu
}

func newDialer(a Access) *dialer {
	if a.Certificate == nil {
		return new(dialer)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(a.Certificate)
	return &dialer{tls: &tls.Config{RootCAs: roots, ServerName: "127.0.0.1"}}
}

func (d *dialer) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second) // the default of go-redis and rueidis
	defer cancel()
	plain, err := new(net.Dialer).DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	d.count(1)
	conn := &countedConn{plain.(*net.TCPConn), sync.OnceFunc(func() { d.count(-1) })}
	if d.tls == nil {
		return conn, nil
	}
	secure := tls.Client(conn, d.tls)
	if err := secure.HandshakeContext(ctx); err != nil {
		conn.Close()
		return nil, err
	}
	return secure, nil
}

func (d *dialer) count(n int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.open += n
	d.peak = max(d.peak, d.open)
}

// mostConnections returns the greatest number of connections that were open at the same time.
func (d *dialer) mostConnections() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.peak
}

// A countedConn keeps all methods of a TCP connection, because go-redis uses them to check idle connections.
type countedConn struct {
	*net.TCPConn
	closed func()
}

func (c *countedConn) Close() error {
	c.closed()
	return c.TCPConn.Close()
}
