package servers

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"regexp"
	"time"
)

// A transport describes whether and how a client uses TLS.
type transport struct {
	encrypted  bool
	plain      bool   // the URL has tls=false
	skipVerify bool   // accept any certificate
	serverName string // the name in the certificates of all hosts, or "" for the name of each host
	config     *tls.Config
}

// keepAlive is the setting of go-redis's own dialer.
var keepAlive = net.KeepAliveConfig{Enable: true, Idle: 30 * time.Second, Interval: 5 * time.Second, Count: 3}

// dialer returns a function that opens TLS connections. The addresses are those in the URL. The dialer of go-redis
// would expect the same name in the certificates of all hosts.
//
// If a handshake is slow and the server answers without TLS, the dialer calls the function plain. The handshake
// continues, because some ports accept both.
func (t transport) dialer(listed []string, timeout, patience time.Duration, plain func(addr string)) func(context.Context, string, string) (net.Conn, error) {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		raw, err := (&net.Dialer{KeepAliveConfig: keepAlive}).DialContext(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		probe := time.AfterFunc(min(patience, timeout, SpareTimeout)/2, func() {
			if answersWithoutTLS(ctx, network, addr) {
				plain(addr)
			}
		})
		defer probe.Stop()
		conn := tls.Client(raw, t.configFor(addr, listed))
		if err := conn.HandshakeContext(ctx); err != nil {
			raw.Close()
			return nil, err
		}
		return conn, nil
	}
}

// configFor returns the configuration that checks the certificate of addr.
//
// Sentinels and Clusters announce IP addresses by default, whereas certificates usually contain names. An IP
// address may therefore also present a certificate for the host name in the URL. The owner of that certificate decides
// which addresses are announced, so it gains nothing by that.
func (t transport) configFor(addr string, listed []string) *tls.Config {
	host, _, _ := net.SplitHostPort(addr)
	first, _, _ := net.SplitHostPort(listed[0])
	config := t.config.Clone()
	config.ServerName, config.InsecureSkipVerify = cmp.Or(t.serverName, host), t.skipVerify
	if t.serverName != "" || !isIP(host) || isIP(first) {
		return config
	}
	config.ServerName = first
	if !t.skipVerify {
		config.InsecureSkipVerify = true // VerifyConnection replaces the check for a single name
		config.VerifyConnection = func(state tls.ConnectionState) error {
			return verify(state.PeerCertificates, config.RootCAs, host, first)
		}
	}
	return config
}

// verify checks that a chain of certificates is trusted, and is valid for the host or for the alias.
func verify(chain []*x509.Certificate, roots *x509.CertPool, host, alias string) error {
	options := x509.VerifyOptions{DNSName: host, Roots: roots, Intermediates: x509.NewCertPool()}
	if chain[0].VerifyHostname(alias) == nil {
		options.DNSName = alias
	}
	for _, certificate := range chain[1:] {
		options.Intermediates.AddCert(certificate)
	}
	if _, err := chain[0].Verify(options); err != nil {
		return &tls.CertificateVerificationError{UnverifiedCertificates: chain, Err: err}
	}
	return nil
}

var plainReply = regexp.MustCompile(`^(\+PONG|-NOAUTH|-NOPERM|-DENIED)\b`)

// answersWithoutTLS reports whether the server answers a PING in plain text. Without TLS, Redis never replies to a
// handshake, and so looks like a server that hangs. The connection carries nothing but the PING.
func answersWithoutTLS(ctx context.Context, network, addr string) bool {
	conn, err := new(net.Dialer).DialContext(ctx, network, addr)
	if err != nil {
		return false
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	io.WriteString(conn, "*1\r\n$4\r\nPING\r\n") // if this fails, so does the read
	reply, _ := bufio.NewReader(conn).ReadSlice('\n')
	return plainReply.Match(reply)
}
