package servers

import (
	"cmp"
	"errors"
	"maps"
	"net"
	"slices"

	"github.com/redis/go-redis/v9"
)

// A reading converts an address to the options of a client. It tracks the parameters that it has used, so that none is
// dropped without a warning.
type reading struct {
	address
	taken    map[string]bool
	warnings []string
}

func (r *reading) warn(text string) { r.warnings = append(r.warnings, text) }

// take returns the value of a parameter, and marks the parameter as used.
func (r *reading) take(name string) string {
	r.taken[name] = true
	return r.value(name)
}

// ignore warns about a parameter if the address has it.
func (r *reading) ignore(name, why string) {
	if r.take(name) != "" {
		r.warn(name + " is ignored " + why)
	}
}

// location reads the servers and the database.
func (r *reading) location(o *redis.UniversalOptions) {
	if r.url.Scheme == "unix" {
		o.Addrs = []string{r.url.Path}
		if r.url.Host != "" {
			r.warn("the text between unix:// and the next slash is ignored: use unix:///path, with three slashes")
		}
	} else {
		o.Addrs = []string{net.JoinHostPort(r.url.Hostname(), cmp.Or(r.url.Port(), "6379"))}
		o.DB = r.pathDB
	}
	if o.MasterName = r.take("master_name"); o.MasterName != "" && r.isOn("cluster") {
		r.ignore("cluster", "with master_name")
	}
	o.IsClusterMode = r.take("cluster") != "" && r.isOn("cluster") && o.MasterName == ""
	r.take("addr")
	for _, addr := range r.query["addr"] {
		if isHostPort(addr) {
			o.Addrs = append(o.Addrs, addr)
		} else if addr != "" {
			r.warn("an addr is ignored, because it is not host:port")
		}
	}
	if r.take("db") != "" {
		if o.DB != 0 && o.DB != r.options.DB {
			r.warn("the database in the path is ignored, because the URL has the parameter db")
		}
		o.DB = r.options.DB
	}
	if o.DB != 0 && o.IsClusterMode {
		r.warn("the database is ignored, because redlatch uses the database 0 of a Redis Cluster")
		o.DB = 0
	}
}

// credentials reads the users and the passwords.
func (r *reading) credentials(o *redis.UniversalOptions, access Access) {
	password, _ := r.url.User.Password()
	o.Username = cmp.Or(r.url.User.Username(), r.take("username"))
	password = cmp.Or(password, r.take("password"))
	o.Password = cmp.Or(password, access.Password)
	if password == "" && access.PasswordFile != "" {
		o.CredentialsProvider = fileCredentials(o.Username, access.Password, access.PasswordFile)
	}
	if o.Username != "" && o.Username != "default" && o.Password == "" { // this name might be a password, as in redis-cli
		r.warn("the user in the URL is ignored without a password: use --password-file, or redis://user:password@host in REDLATCH_REDIS")
	}
	if o.MasterName == "" {
		r.ignore("sentinel_username", "without master_name")
		r.ignore("sentinel_password", "without master_name")
		return
	}
	if o.SentinelPassword = r.take("sentinel_password"); o.SentinelPassword == "" {
		r.ignore("sentinel_username", "without sentinel_password")
	}
	o.SentinelUsername = r.take("sentinel_username")
}

// timeouts applies the durations that go-redis has read.
func (r *reading) timeouts(o *redis.UniversalOptions) {
	for name, synonym := range synonyms {
		if r.query.Has(name) {
			r.ignore(synonym, "with "+name)
		}
	}
	for _, name := range []string{
		"dial_timeout", "read_timeout", "write_timeout", "pool_timeout",
		"conn_max_idle_time", "idle_timeout", "conn_max_lifetime", "max_conn_age", "conn_max_lifetime_jitter",
	} {
		r.take(name)
	}
	limitTimeouts(o, r.options)
	if o.ConnMaxLifetime == 0 {
		r.ignore("conn_max_lifetime_jitter", "without conn_max_lifetime")
	}
}

// protocol reads the version of RESP.
func (r *reading) protocol(o *redis.UniversalOptions) {
	if version := r.options.Protocol; version == 2 || version == 3 {
		r.take("protocol")
		o.Protocol = version
	} else {
		r.ignore("protocol", "unless it is 2 or 3")
	}
}

// transport reads whether and how the server uses TLS.
func (r *reading) transport(a Access) (transport, error) {
	r.take("tls")
	r.take("skip_verify")
	t := transport{
		encrypted:  r.requiresTLS() || (r.bare && a.hasCertificates() && !r.isOff("tls")),
		plain:      r.isOff("tls"),
		skipVerify: r.isOn("skip_verify"),
		serverName: r.take("tls_server_name"),
	}
	switch {
	case !t.encrypted && (t.skipVerify || t.serverName != ""):
		return t, errors.New("skip_verify and tls_server_name need TLS: use rediss://")
	case t.skipVerify && a.CA != "":
		r.warn(a.source("cacert") + " is ignored, because skip_verify accepts any certificate")
	}
	return t, nil
}

// rest warns about the parts of the address that the other methods have not used.
func (r *reading) rest() {
	for _, name := range slices.Sorted(maps.Keys(r.query)) {
		switch value := r.value(name); {
		case name != "addr" && slices.ContainsFunc(r.query[name], func(v string) bool { return v != value }):
			r.warn(name + " has different values, and only one applies: remove the others")
		case slices.Contains(r.query[name], ""):
			r.warn(name + " is ignored, because it has no value")
		case !r.taken[name]:
			r.warn(name + " is ignored, because redlatch controls retries and connections itself")
		}
	}
	if r.url.Fragment != "" {
		r.warn("the text after # is ignored: write %23 for # in a password")
	}
}
