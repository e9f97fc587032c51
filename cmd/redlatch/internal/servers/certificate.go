package servers

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/redlatch/redlatch/internal/display"
)

const chooseTLS = "use rediss://, or add tls=false to the URL"

// configureTLS gives the certificates to the servers that use TLS. If certificates are set, a server without TLS is an
// error, unless its URL has tls=false. A Unix socket causes only a warning. So does a server in a mixed list, if no
// password crosses the network.
func (c *Configuration) configureTLS(a Access) error {
	all := c.allServers()
	used := slices.ContainsFunc(all, func(s *Server) bool { return s.transport.encrypted })
	for _, s := range all {
		if !a.hasCertificates() || s.transport.encrypted || s.transport.plain {
			continue
		}
		text := display.Text(s.Name) + " does not use TLS, despite " + a.tlsFlags()
		socket := strings.HasPrefix(s.options.Addrs[0], "/")
		exposed := s.options.Password+s.options.SentinelPassword != "" && !socket
		switch {
		case socket && s.options.MasterName == "" && !s.options.IsClusterMode: // or further servers are on the network
			a.warnf("%s: for a Unix socket, add tls=false to the URL to turn this warning off", text)
		case used && !exposed:
			a.warnf("%s: %s", text, chooseTLS)
		default:
			return errors.New(text + ": " + chooseTLS)
		}
	}
	if !used {
		return nil
	}
	config, err := a.loadCertificates()
	for _, s := range all {
		s.transport.config = config
	}
	return err
}

// loadCertificates reads the files for TLS. It reads each file once, so a file can be a pipe.
func (a Access) loadCertificates() (*tls.Config, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if a.CA != "" {
		text, err := readPEM(a.source("cacert"), a.CA)
		if err != nil {
			return nil, err
		}
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM([]byte(text)) {
			return nil, fmt.Errorf("%s contains no certificate in PEM format", display.Text(a.CA))
		}
	}
	if a.Certificate == "" && a.Key == "" {
		return config, nil
	}
	pair, err := a.loadClientCertificate()
	if err != nil {
		return nil, fmt.Errorf("cannot use the client certificate: %w", err)
	}
	config.Certificates = []tls.Certificate{pair}
	return config, nil
}

func (a Access) loadClientCertificate() (tls.Certificate, error) {
	if a.Certificate == "" {
		return tls.Certificate{}, errors.New(a.source("key") + " needs --cert")
	}
	certificate, err := readPEM(a.source("cert"), a.Certificate)
	key := certificate
	if err == nil && cmp.Or(a.Key, a.Certificate) != a.Certificate {
		key, err = readPEM(a.source("key"), a.Key)
	}
	switch {
	case err != nil:
		return tls.Certificate{}, err
	case a.Key == "" && !strings.Contains(key, "PRIVATE KEY-----"):
		return tls.Certificate{}, errors.New("the file of " + a.source("cert") + " contains no private key: add --key")
	case strings.Contains(key, "BEGIN ENCRYPTED PRIVATE KEY"), strings.Contains(key, "Proc-Type: 4,ENCRYPTED"):
		return tls.Certificate{}, errors.New("the private key is encrypted: remove its passphrase with openssl pkey")
	}
	pair, err := tls.X509KeyPair([]byte(certificate), []byte(key))
	if err != nil {
		return pair, fmt.Errorf("--cert and --key: %w", err)
	}
	return pair, nil
}

// readPEM reads the file of a flag. It removes what encoding/pem would not accept: that package skips a block that
// follows a byte order mark, or that is indented.
func readPEM(flag, file string) (string, error) {
	text, err := readText(file)
	if err != nil {
		return "", fmt.Errorf("cannot read the PEM file of %s: %w", flag, err)
	}
	var b strings.Builder
	text = strings.ReplaceAll(Trim(text), "-----BEGIN ", "\n-----BEGIN ") // cat joins files that have no final newline
	for line := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == '\r' || r == '\n' }) {
		b.WriteString(strings.TrimFunc(line, isBlank) + "\n")
	}
	return b.String(), nil
}
