package servers

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch/internal/display"
)

// An Access contains the passwords, the certificates and the node timeout for servers.
type Access struct {
	Password string // the password for servers whose address contains none

	// PasswordFile is the file from which Password was read, or "". If it is a regular file, each new connection reads it
	// again.
	PasswordFile string

	// OnCommandLine means that the addresses come from the command line. [New] then rejects addresses that contain a
	// password, because all users of the machine can read the command line.
	OnCommandLine bool

	// CA, Certificate and Key are paths of PEM files for TLS. CA contains the trusted certificate authorities. If CA is
	// empty, the client trusts the authorities of the system. Certificate and Key contain the client certificate and
	// its key. If one of them is set, a server that is given as host:port uses TLS.
	CA, Certificate, Key string

	// Source returns the name that messages use for a flag such as "cacert": the flag itself, or the variable that
	// provides its value. If Source is nil, messages name the flag.
	Source func(flag string) string

	NodeTimeout time.Duration // a hard limit for each request to a server, or 0: see redlatch.WithNodeTimeout

	Previous *Configuration // the result of [NewPrevious], or nil

	Warn func(text string) // receives a text for each setting that has no effect; can be nil
}

func (a Access) warnf(format string, args ...any) {
	if a.Warn != nil {
		a.Warn(fmt.Sprintf(format, args...))
	}
}

func (a Access) hasCertificates() bool { return a.CA+a.Certificate+a.Key != "" }

func (a Access) source(flag string) string {
	if a.Source == nil {
		return "--" + flag
	}
	return a.Source(flag)
}

// tlsFlags names the TLS flags and variables that are set, as in "REDLATCH_CACERT and --cert".
func (a Access) tlsFlags() string {
	var names []string
	for _, f := range []struct{ flag, file string }{{"cacert", a.CA}, {"cert", a.Certificate}, {"key", a.Key}} {
		if f.file != "" {
			names = append(names, a.source(f.flag))
		}
	}
	return strings.Join(names, " and ")
}

// plainRemedy tells what to do if the client uses TLS for an address, and the server does not.
func (a Access) plainRemedy(address address) string {
	if address.requiresTLS() {
		return "use its TLS port, or redis://host:port?tls=false"
	}
	return "remove " + a.tlsFlags() + " to turn TLS off, or use the server's TLS port, or redis://host:port?tls=false"
}

// server returns the server at an address, without a client. It warns about each part of the address that has no effect.
func (a Access) server(address address) (*Server, error) {
	if a.OnCommandLine && address.hasPassword() {
		return nil, errors.New("passwords on the command line are visible to all users of this machine: use --password-file, or the variable REDLATCH_PASSWORD or REDLATCH_REDIS")
	}
	r := reading{address: address, taken: make(map[string]bool)}
	s := &Server{options: &redis.UniversalOptions{}, plainRemedy: a.plainRemedy(address)}
	r.location(s.options)
	s.Name = nameOf(s.options)
	r.credentials(s.options, a)
	r.timeouts(s.options)
	r.protocol(s.options)
	if s.clientName = r.take("client_name"); s.clientName != "" {
		s.options.OnConnect = setClientName(s.clientName, func() {
			a.warnf("%s: client_name is ignored, because the server rejects CLIENT SETNAME with this name", display.Text(s.Name))
		})
	}
	var err error
	if s.transport, err = r.transport(a); err != nil {
		return nil, fmt.Errorf("%s: %w", display.Text(s.Name), err)
	}
	r.rest()
	for _, warning := range r.warnings {
		a.warnf("%s: %s", display.Text(s.Name), warning)
	}
	return s, nil
}

// discardLogger is a logger for go-redis that discards all messages. These messages are not needed, because each call
// returns its failure as an error.
type discardLogger struct{}

func (discardLogger) Printf(context.Context, string, ...any) {}

func init() { redis.SetLogger(discardLogger{}) }
