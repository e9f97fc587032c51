package main

import (
	"os"
	"slices"
	"strings"

	"github.com/redlatch/redlatch/internal/display"
)

// guesses maps the flags to names that other programs use for the same setting, without the prefix REDLATCH_.
// Kubernetes sets names such as REDLATCH_PORT and REDLATCH_REDIS_PORT for a Service, so these are absent.
var guesses = map[string][]string{
	"redis":         {"URL", "URI", "HOST", "HOSTS", "ADDR", "ADDRS", "ADDRESS", "SERVER", "SERVERS", "VALKEY", "SENTINEL", "SENTINELS"},
	"password":      {"PASS", "PASSWD", "PWD", "AUTH"},
	"password-file": {"PASSFILE", "PASS_FILE", "PASSWORD_PATH"},
	"cacert":        {"CA", "CA_FILE", "CA_CERT", "CACERT_FILE"},
	"cert":          {"CERT_FILE", "CERTIFICATE", "CLIENT_CERT"},
	"key":           {"KEY_FILE", "CLIENT_KEY"},
	"node-timeout":  {"TIMEOUT"},
}

// urlParts are names for settings that belong in the URL of a server.
var urlParts = []string{"DB", "DATABASE", "USER", "USERNAME", "TLS", "SSL", "CLUSTER", "MASTER_NAME", "SENTINEL_PASSWORD"}

// warnOfVariables warns about variables that look like settings, but that redlatch does not read. A script can pass such
// a variable on to the real setting, so there is no warning if the real setting is present. Other names that begin
// with REDLATCH_ belong to the user, to Kubernetes or to an outer redlatch run.
func (c *connection) warnOfVariables() {
	for _, entry := range os.Environ() {
		name, value, _ := strings.Cut(entry, "=")
		rest, ours := strings.CutPrefix(strings.ToUpper(strings.ReplaceAll(name, "-", "_")), "REDLATCH_")
		if !ours || value == "" {
			continue
		}
		flag := strings.ToLower(strings.ReplaceAll(rest, "_", "-"))
		list, from, _ := c.serverLists()
		switch meant := meantSetting(rest); {
		case slices.Contains(runVariables, rest), meant != "" && c.isSet(meant):
		case meant != "":
			c.warn(display.Text(name) + " is ignored: use " + variable(meant))
		case slices.Contains(urlParts, strings.TrimPrefix(rest, "REDIS_")) && !strings.Contains(list+from, "://"):
			c.warn(display.Text(name) + " is ignored: use a URL in REDLATCH_REDIS")
		case c.flags.Lookup(flag) != nil && !c.flags.Changed(flag) && flag != "version":
			c.warn(display.Text(name) + " is ignored: use the flag --" + flag)
		}
	}
}

// runVariables are the names that redlatch run sets for its command.
var runVariables = []string{"NAME", "FENCE", "VALUE", "UNTIL", "PERMIT"}

// isSet reports whether the flag or the variable of a setting is present, or a setting that replaces it.
func (c *connection) isSet(setting string) bool {
	flags := []string{setting}
	switch setting {
	case "redis":
		flags = serverFlags
	case "password":
		flags = append(flags, "password-file")
	}
	return slices.ContainsFunc(flags, func(flag string) bool { return c.flags.Changed(flag) || os.Getenv(variable(flag)) != "" })
}

// meantSetting returns the setting that the name of a variable resembles, or "". The name has no prefix REDLATCH_.
func meantSetting(name string) string {
	short := strings.TrimPrefix(strings.TrimPrefix(name, "REDIS_"), "TLS_")
	for _, setting := range slices.Concat(serverFlags, singleFlags, []string{"password"}) {
		own := strings.TrimPrefix(variable(setting), "REDLATCH_")
		if short == own || slices.Contains(guesses[setting], short) || len(own) > len("KEY") && isTypo(name, own) {
			return setting
		}
	}
	return ""
}

// isTypo reports whether a and b differ in one added, missing or wrong letter, or in the order of two adjacent letters.
func isTypo(a, b string) bool {
	for a != "" && b != "" && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	for a != "" && b != "" && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	return max(len(a), len(b)) == 1 || len(a) == 2 && b == a[1:]+a[:1]
}
