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
	Addrs          []string // the independent servers, the masters of the Cluster, or the Sentinel
	User, Password string
	Certificate    []byte // in PEM format; nil without TLS
}

// A dialer opens and counts all connections of a process. It is safe for concurrent use.
type dialer struct {
	tls *tls.Config // nil without TLS

	mu     sync.Mutex
	open   int         // guarded by mu
	counts Connections // guarded by mu
}

// Connections contains the counts of a dialer.
type Connections struct {
	Peak           int // the greatest number that were open at the same time
	Opened, Closed int // since the last call of resetChanges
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
	d.countOpened()
	conn := &countedConn{plain.(*net.TCPConn), sync.OnceFunc(d.countClosed)}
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

func (d *dialer) countOpened() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.open++
	d.counts.Opened++
	d.counts.Peak = max(d.counts.Peak, d.open)
}

func (d *dialer) countClosed() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.open--
	d.counts.Closed++
}

// resetChanges sets the numbers of opened and closed connections to 0, and keeps the peak.
func (d *dialer) resetChanges() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.counts = Connections{Peak: d.counts.Peak}
}

func (d *dialer) connections() Connections {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.counts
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
