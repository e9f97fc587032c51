package servers

import (
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A kind describes the values of a parameter in a URL.
type kind struct {
	noun, example string
	accepts       func(string) bool
}

var (
	textKind     = kind{accepts: func(string) bool { return true }}
	nameKind     = kind{"value", "separate parameters by &", func(v string) bool { return !passwordSetting.MatchString(v) }}
	hostKind     = kind{"value", "use the name of a host", isHost}
	numberKind   = kind{"number", "use a whole number", isNumber}
	durationKind = kind{"duration", "use 2 or 500ms", func(v string) bool { _, err := time.ParseDuration(v); return err == nil || isNumber(v) }}
	switchKind   = kind{"value", "use true or false", func(v string) bool { _, known := switches[strings.ToLower(v)]; return known }}
)

var switches = map[string]bool{
	"true": true, "t": true, "1": true, "yes": true, "on": true, "false": false, "f": false, "0": false, "no": false, "off": false,
}

func isNumber(text string) bool {
	_, err := strconv.Atoi(text)
	return err == nil
}

// parameters contains the parameters that a URL can have. A [reading] applies them, or warns about them.
var parameters = map[string]kind{
	"db": numberKind, "username": textKind, "password": textKind, "protocol": numberKind, "client_name": nameKind,
	"master_name": nameKind, "cluster": switchKind, "addr": textKind, "sentinel_username": textKind, "sentinel_password": textKind,
	"tls": switchKind, "tls_server_name": hostKind, "skip_verify": switchKind,

	"dial_timeout": durationKind, "read_timeout": durationKind, "write_timeout": durationKind, "pool_timeout": durationKind,
	"conn_max_idle_time": durationKind, "idle_timeout": durationKind,
	"conn_max_lifetime": durationKind, "max_conn_age": durationKind, "conn_max_lifetime_jitter": durationKind,

	"max_retries": numberKind, "min_retry_backoff": durationKind, "max_retry_backoff": durationKind,
	"pool_fifo": switchKind, "pool_size": numberKind, "min_idle_conns": numberKind, "max_idle_conns": numberKind,
	"max_active_conns": numberKind, "max_concurrent_dials": numberKind,
	"pipeline_pool_size": numberKind, "pipeline_read_buffer_size": numberKind, "pipeline_write_buffer_size": numberKind,
}

var passwordParameters = []string{"password", "sentinel_password"}

var parameterName = regexp.MustCompile(`^[A-Za-z][\w-]{0,31}$`)

// parseQuery parses the parameters of a URL. The flag afterPassword tells whether a parameter with a password has
// occurred in the list. An unknown name might then be the rest of that password.
func parseQuery(raw string, afterPassword *bool) (url.Values, error) {
	query := url.Values{}
	for pair := range strings.SplitSeq(raw, "&") {
		parsed, err := url.ParseQuery(pair)
		if err != nil {
			return nil, errors.New("separate parameters by &, and percent-encode special characters, such as %25 for % and %3B for a semicolon")
		}
		for name := range parsed { // at most one
			value := parsed.Get(name)
			switch k, known := parameters[name]; {
			case !known && *afterPassword:
				return nil, errors.New("unknown parameter after a password: remove the parameter, or write %26 for & in the password")
			case !known && parameterName.MatchString(name) && strings.Trim(value, "=") != "":
				return nil, fmt.Errorf("unknown parameter %s: see https://github.com/redlatch/redlatch/blob/main/docs/connecting.md", name)
			case !known:
				return nil, errors.New("unknown parameter: use name=value, as in redis://host?db=1")
			case value != "" && !k.accepts(value):
				return nil, fmt.Errorf("invalid %s %s: %s", name, k.noun, k.example)
			}
			query.Add(name, value)
			*afterPassword = *afterPassword || slices.Contains(passwordParameters, name)
		}
	}
	return query, nil
}

// value returns the value of a parameter. Of several values, go-redis uses the last one, and redlatch uses the first
// one for the parameters that it has added.
func (a address) value(name string) string {
	values := a.query[name]
	if len(values) == 0 || name == "master_name" || name == "cluster" || strings.HasPrefix(name, "sentinel_") {
		return a.query.Get(name)
	}
	return values[len(values)-1]
}

// isOn reports whether a parameter is true.
func (a address) isOn(name string) bool { return switches[strings.ToLower(a.value(name))] }

// isOff reports whether a parameter is present and false.
func (a address) isOff(name string) bool { return a.value(name) != "" && !a.isOn(name) }

// checkParameters returns an error if the parameters contradict each other or the rest of the URL.
func (a address) checkParameters() error {
	password, _ := a.url.User.Password()
	differ := func(a, b string) bool { return a != "" && b != "" && a != b }
	switch {
	case a.query.Has("addr") && a.value("master_name") == "" && !a.isOn("cluster"):
		return errors.New("the parameter addr needs master_name or cluster=true: separate independent servers by commas")
	case differ(password, a.value("password")), differ(a.url.User.Username(), a.value("username")):
		return errors.New("the URL has two passwords or two users: remove the parameter")
	case a.url.Scheme == "rediss" && a.isOff("tls"):
		return errors.New("tls=false contradicts rediss://: use redis://")
	case a.url.Scheme == "unix" && a.isOn("tls"):
		return errors.New("a Unix socket does not use TLS: remove tls=true")
	}
	return nil
}
