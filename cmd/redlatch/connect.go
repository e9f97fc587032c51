package main

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/redlatch/redlatch/cmd/redlatch/internal/servers"
)

const defaultServer = "127.0.0.1:6379"

// connectHelp is the help text for the flags that select the servers.
const connectHelp = `Servers:

The flag --redis names the servers. To use several independent masters, separate
them by commas, or repeat the flag. A server is host:port, or one of

    redis://[user[:password]@]host[:port][/database]
    rediss://...                    over TLS
    unix:///path                    a Unix socket
    redis://...?master_name=NAME    the master NAME; host is a Sentinel
    redis://...?cluster=true        a Redis Cluster; host is one of its servers

For more parameters, TLS and timeouts, see
https://github.com/redlatch/redlatch/blob/main/docs/connecting.md.

If a server is in both --from and --to, the credentials in --from and the
shorter timeouts apply. Both addresses must agree on TLS.

Each flag for the servers overrides a variable: REDLATCH_REDIS for --redis,
REDLATCH_PASSWORD_FILE for --password-file, and so on. An empty variable counts
as unset. However, redlatch rejects an empty REDLATCH_REDIS, an empty entry in a
list, and a URL without a host. Redlatch run has no default server. Otherwise,
an unset variable could give each machine a lock of its own.

Redlatch rejects passwords on the command line, where all users can read them.
It takes the password from the URL in a variable, from --password-file, from
REDLATCH_PASSWORD or from REDLATCH_PASSWORD_FILE, in this order. Line breaks at
the end of the file or of REDLATCH_PASSWORD are ignored. Spaces and quotes
belong to the password. If a server rejects a password that has them around it,
the error says so.

Redlatch reads a regular password file again for each new connection, so you
can rotate the password while a command runs. If the file is unreadable or
empty, or the server rejects its password, redlatch uses the last password.`

// A connection contains the flags for the servers, their passwords and certificates, and the node timeout.
// If a flag is not set, its environment variable is used. Warnings go to the output of the flag set.
type connection struct {
	flags  *pflag.FlagSet
	values map[string]*[]string // the keys are the names of the flags; a flag can be repeated

	previous  []string // the values of --previous, which only check has
	noDefault bool     // the user must name the servers; set it before add
}

var (
	serverFlags = []string{"redis", "from", "to"} // repeated values add up
	singleFlags = []string{"password-file", "cacert", "cert", "key", "node-timeout"}
)

func (c *connection) add(flags *pflag.FlagSet) {
	c.flags, c.values = flags, make(map[string]*[]string)
	fallback := "default " + defaultServer
	if c.noDefault {
		fallback = "default $REDLATCH_REDIS"
	}
	for _, f := range []struct{ name, usage string }{
		{"redis", "the Redis or Valkey `servers`, separated by commas (" + fallback + ")"},
		{"from", "the old `servers`, during a move to --to"},
		{"to", "the new `servers`, during a move from --from"},
		{"password-file", "the `file` that contains the password, for servers whose URL has none"},
		{"cacert", "use TLS, and trust the certificate authorities in this PEM `file` (default for rediss://: those of the system)"},
		{"cert", "use TLS with the client certificate in this PEM `file`"},
		{"key", "the PEM `file` with the unencrypted private key (default: the file of --cert)"},
		{"node-timeout", "limit each request to a server to this many `seconds` (default, or with 0: 3, and longer for a renewal)"},
	} {
		c.values[f.name] = flags.StringArray(f.name, nil, f.usage)
	}
}

func (c *connection) warn(text string) { fmt.Fprintln(c.flags.Output(), "redlatch: warning: "+text) }

// variable returns the name of the environment variable for a flag.
func variable(flag string) string {
	return "REDLATCH_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// value returns the value of a flag, or the value of its environment variable if the flag is not set.
func (c *connection) value(flag string) string {
	switch values := *c.values[flag]; {
	case !c.flags.Changed(flag):
		return os.Getenv(variable(flag))
	case slices.Contains(serverFlags, flag):
		return servers.JoinLists(values)
	default:
		return values[len(values)-1]
	}
}

// source returns the name of the flag, or of its environment variable if the value comes from there.
func (c *connection) source(flag string) string {
	if _, set := os.LookupEnv(variable(flag)); set && !c.flags.Changed(flag) {
		return variable(flag)
	}
	return "--" + flag
}

// checkRepeated rejects an empty list among others, which would make the quorum smaller. It warns about values that a
// later flag replaces.
func (c *connection) checkRepeated() error {
	for _, flag := range serverFlags {
		if values := *c.values[flag]; c.value(flag) != "" && slices.ContainsFunc(values, func(v string) bool { return servers.Trim(v) == "" }) {
			return usageErrorf("one of the flags --%s is empty: use host:port, such as localhost:6379", flag)
		}
	}
	for _, flag := range singleFlags {
		if slices.ContainsFunc(*c.values[flag], func(v string) bool { return v != c.value(flag) }) {
			c.warn("--" + flag + " is repeated, and only the last value applies")
		}
	}
	return nil
}

// hasServerFlag reports whether --redis, --from or --to is set on the command line.
func (c *connection) hasServerFlag() bool {
	return c.flags.Changed("redis") || c.flags.Changed("from") || c.flags.Changed("to")
}

// serverLists returns the values of --redis, --from and --to, or of their environment variables. The command line takes
// precedence: for example, --redis causes REDLATCH_FROM and REDLATCH_TO to be ignored.
func (c *connection) serverLists() (list, from, to string) {
	list, from, to = servers.Trim(c.value("redis")), servers.Trim(c.value("from")), servers.Trim(c.value("to"))
	switch {
	case !c.hasServerFlag():
	case !c.flags.Changed("redis"):
		list = ""
	case !c.flags.Changed("from") && !c.flags.Changed("to"):
		from, to = "", ""
	}
	return list, from, to
}

// The range of --node-timeout.
const (
	minNodeTimeout = seconds(time.Millisecond)
	maxNodeTimeout = seconds(time.Hour)
)

// nodeTimeout returns the value of --node-timeout or of its environment variable. The value 0 selects the default.
func (c *connection) nodeTimeout() (time.Duration, error) {
	source, text := c.source("node-timeout"), servers.Trim(c.value("node-timeout"))
	if text == "" && !c.flags.Changed("node-timeout") {
		return 0, nil
	}
	var timeout seconds
	switch err := timeout.Set(text); {
	case err != nil && servers.MayContainPassword(text):
		return 0, usageErrorf("%s: %v", source, err)
	case err != nil:
		return 0, usageErrorf("%s %q: %v", source, text, err)
	case timeout != 0 && timeout < minNodeTimeout, timeout > maxNodeTimeout:
		return 0, usageErrorf("%s %q is out of range: use 0.001 to 3600 seconds, or 0 for the default", source, text)
	}
	return time.Duration(timeout), nil
}

// password returns the password for servers whose URL has none, and the file from which it was read, if any. The flag takes
// precedence over REDLATCH_PASSWORD, and that variable over REDLATCH_PASSWORD_FILE.
func (c *connection) password() (password, file string, err error) {
	password, file = servers.TrimLineBreaks(os.Getenv("REDLATCH_PASSWORD")), c.value("password-file")
	if file == "" {
		return password, "", nil
	}
	if password != "" && !c.flags.Changed("password-file") {
		if servers.PeekPassword(file) != password {
			c.warn("REDLATCH_PASSWORD_FILE is ignored, because REDLATCH_PASSWORD is set: unset one of them")
		}
		return password, "", nil
	}
	password, err = servers.ReadPassword(file)
	if err == nil && servers.Trim(password) == "" {
		c.warn("the file of " + c.source("password-file") + " is empty: write the password to it")
	}
	return password, file, flagError(c.source("password-file"), err)
}

// open returns the configuration of the servers, and does not connect to them. If a flag is invalid, the error is a
// *usageError.
func (c *connection) open() (*servers.Configuration, error) {
	c.warnOfVariables()
	err := c.checkRepeated()
	if err != nil {
		return nil, err
	}
	access := servers.Access{CA: c.value("cacert"), Certificate: c.value("cert"), Key: c.value("key"), Source: c.source, Warn: c.warn}
	if access.Password, access.PasswordFile, err = c.password(); err != nil {
		return nil, err
	}
	if access.NodeTimeout, err = c.nodeTimeout(); err != nil {
		return nil, err
	}
	if access.Previous, err = c.previousServers(access); err != nil {
		return nil, err
	}
	list, from, to := c.serverLists()
	switch {
	case list != "" && from+to != "":
		return nil, usageErrorf("--redis cannot be combined with --from and --to: use only --redis, unless clients move to other servers")
	case (from == "") != (to == ""):
		return nil, usageErrorf("--from and --to must be used together: name the old and the new servers")
	case from != "":
		access.OnCommandLine = c.flags.Changed("from") || c.flags.Changed("to")
		opened, err := servers.NewJoint(from, to, access)
		return opened, flagError(c.source("from")+", "+c.source("to"), err)
	case list == "" && !c.flags.Changed("redis"):
		if err := c.checkDefault(); err != nil {
			return nil, err
		}
		list = defaultServer
	}
	access.OnCommandLine = c.flags.Changed("redis")
	opened, err := servers.New(list, access)
	return opened, flagError(c.source("redis"), err)
}

// checkDefault returns an error if the subcommand has no default server, or if a list of servers is set but empty. With the
// default server, each machine would have a lock of its own. Templates often leave REDLATCH_FROM and REDLATCH_TO empty, so
// these cause only a warning.
func (c *connection) checkDefault() error {
	if c.noDefault {
		return usageErrorf("no server is named, because --redis and REDLATCH_REDIS are missing or empty: name the same servers on all machines")
	}
	for _, flag := range serverFlags {
		switch _, set := os.LookupEnv(variable(flag)); {
		case c.flags.Changed(flag), set && flag == "redis" && !c.hasServerFlag():
			return usageErrorf("%s is empty: name the servers, or remove it to use %s", c.source(flag), defaultServer)
		case set && !c.hasServerFlag():
			c.warn(variable(flag) + " is empty, so redlatch uses " + defaultServer + ": name the servers in REDLATCH_REDIS")
			return nil
		}
	}
	return nil
}

// flagError adds the name of a flag to err, and returns the result as a *usageError. It returns nil if err is nil.
func flagError(flag string, err error) error {
	if err == nil {
		return nil
	}
	return usageErrorf("%s: %v", flag, err)
}

// withoutPasswords removes the passwords of the servers from a list of environment variables. The names of the servers
// remain, so that another redlatch process with these variables uses the same servers.
func withoutPasswords(environment []string) []string {
	var rest []string
	for _, entry := range environment {
		name, value, _ := strings.Cut(entry, "=")
		switch name {
		case "REDLATCH_PASSWORD":
			continue
		case variable("redis"), variable("from"), variable("to"):
			entry = name + "=" + servers.WithoutPasswords(value)
		}
		rest = append(rest, entry)
	}
	return rest
}

// environment returns environment variables that make another redlatch process use the same servers. Some of them are
// empty, so that they override variables that the process would otherwise inherit.
func (c *connection) environment() []string {
	list, from, to := c.serverLists()
	all := []string{"REDLATCH_REDIS=" + list, "REDLATCH_FROM=" + from, "REDLATCH_TO=" + to}
	for _, name := range singleFlags {
		all = append(all, variable(name)+"="+c.value(name))
	}
	if c.flags.Changed("password-file") {
		all = append(all, "REDLATCH_PASSWORD=")
	}
	return all
}
