package servers

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

// An Access contains the passwords, the certificates and the node timeout for servers.
//
// The address of a server is host:port, or one of
//
//	redis://[user[:password]@]host[:port][/database]
//	rediss://...                                          over TLS
//	unix://[user[:password]@]/path[?db=database]
//	redis://...?master_name=name                          the master with this name; host is a Sentinel
//	redis://...?cluster=true                              a Redis Cluster; host is one of its servers
//
// To list more Sentinels, or more servers of a Cluster, append &addr=host:port. The user and the password before the @
// are for the Redis servers. To authenticate with the Sentinels, append the parameters sentinel_username and
// sentinel_password. The timeouts that go-redis accepts in a URL, such as read_timeout, also apply.
type Access struct {
	Password string // the password for servers whose address contains none

	// OnCommandLine means that the addresses come from the command line. [New] then rejects addresses that contain a
	// password, because all users of the machine can read the command line.
	OnCommandLine bool

	// CA, Certificate and Key are paths of PEM files for TLS. CA contains the trusted certificate authorities. If CA is
	// empty, the client trusts the authorities of the system. Certificate and Key contain the client certificate and
	// its key.
	CA, Certificate, Key string

	NodeTimeout time.Duration // a hard limit for each request to a server, or 0: see redlatch.WithNodeTimeout
}

// parse returns the options of a client that connects to the given address. Its errors contain no password.
func (a Access) parse(address string) (*redis.UniversalOptions, error) {
	u, err := urlOf(address)
	if err != nil {
		return nil, err
	}
	query := u.Query()
	if _, has := u.User.Password(); a.OnCommandLine && (has || query.Has("sentinel_password")) {
		return nil, errors.New("passwords on the command line are visible to all users of this machine: use --password-file, or the variable REDLATCH_PASSWORD or REDLATCH_REDIS")
	}
	take := func(name string) string {
		value := query.Get(name)
		query.Del(name)
		return value
	}
	o := &redis.UniversalOptions{
		Addrs: []string{""}, MasterName: take("master_name"), IsClusterMode: take("cluster") == "true",
		SentinelUsername: take("sentinel_username"), SentinelPassword: take("sentinel_password"),
	}
	if o.MasterName != "" || o.IsClusterMode {
		o.Addrs = append(o.Addrs, query["addr"]...)
		query.Del("addr")
	}
	u.RawQuery = query.Encode()
	first, err := redis.ParseURL(u.String())
	if err != nil {
		return nil, fmt.Errorf("%s: %s", u.Redacted(), strings.TrimPrefix(err.Error(), "redis: "))
	}
	o.Addrs[0], o.DB, o.Username, o.Password, o.TLSConfig = first.Addr, first.DB, first.Username, first.Password, first.TLSConfig
	limitTimeouts(o, first)
	if o.Password == "" {
		o.Password = a.Password
	}
	return o, a.configureTLS(o.TLSConfig)
}

// urlOf parses an address and returns it as a URL.
func urlOf(address string) (*url.URL, error) {
	if !strings.Contains(address, "://") {
		if err := checkHostPort(address); err != nil {
			return nil, err
		}
		address = "redis://" + address
	}
	u, err := url.Parse(address)
	if _, rest, _ := strings.Cut(address, "@"); err != nil || u.User == nil && rest != "" || strings.ContainsAny(rest, "@#") {
		return nil, errors.New("invalid URL of a server: percent-encode special characters in its password, such as %40 for @")
	}
	return u, nil
}

// WithoutPasswords removes the passwords from a list of servers. The list has the same format as for [New]. If an
// address is invalid, WithoutPasswords replaces it with the word "invalid", which New rejects.
func WithoutPasswords(list string) string {
	addresses := splitList(list)
	for i, address := range addresses {
		u, err := urlOf(address)
		switch {
		case err != nil:
			addresses[i] = "invalid"
		case strings.Contains(address, "://"):
			if u.User != nil {
				u.User = url.User(u.User.Username())
			}
			query := u.Query()
			query.Del("sentinel_password")
			u.RawQuery = query.Encode()
			addresses[i] = u.String()
		}
	}
	return strings.Join(addresses, ",")
}

func checkHostPort(address string) error {
	if strings.Contains(address, "@") {
		return errors.New("invalid server: with a user or a password, use a URL such as redis://user:password@host:port")
	}
	host, port, err := net.SplitHostPort(address)
	if number, portErr := strconv.Atoi(port); err != nil || host == "" || portErr != nil || number < 1 || number > 65535 {
		return fmt.Errorf("invalid server %q: use host:port, such as localhost:6379", address)
	}
	return nil
}

// configureTLS adds the certificates to config. It does nothing if config is nil, which means that the server does not
// use TLS.
func (a Access) configureTLS(config *tls.Config) error {
	if config == nil {
		return nil
	}
	if a.CA != "" {
		text, err := os.ReadFile(a.CA)
		if err != nil {
			return fmt.Errorf("cannot read the file of --cacert: %w", err)
		}
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM(text) {
			return fmt.Errorf("%s contains no certificate in PEM format", a.CA)
		}
	}
	if a.Certificate != "" || a.Key != "" {
		pair, err := tls.LoadX509KeyPair(a.Certificate, a.Key)
		if err != nil {
			return fmt.Errorf("cannot use the client certificate of --cert and --key: %w", err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return nil
}

// nameOf returns a name that identifies a server, without its password.
func nameOf(o *redis.UniversalOptions) string {
	name := o.Addrs[0]
	switch {
	case o.MasterName != "":
		name = o.MasterName
	case o.IsClusterMode:
		name = "cluster " + name
	}
	if o.DB != 0 {
		name = fmt.Sprintf("%s/%d", name, o.DB)
	}
	return name
}

// discardLogger is a logger for go-redis that discards all messages. These messages are not needed, because each call
// returns its failure as an error.
type discardLogger struct{}

func (discardLogger) Printf(context.Context, string, ...any) {}

func init() { redis.SetLogger(discardLogger{}) }
