package servers

import (
	"errors"
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"
)

// A kind describes the values of a parameter in a URL.
type kind struct {
	remedy  string // for a value that is not accepted
	accepts func(string) bool
}

var (
	textKind   = kind{accepts: func(string) bool { return true }}
	nameKind   = kind{"separate parameters by &", func(v string) bool { return !passwordSetting.MatchString(v) }}
	hostKind   = kind{"use the name of a host", isHost}
	switchKind = kind{"use true or false", func(v string) bool { _, known := switches[strings.ToLower(v)]; return known }}
)

var switches = map[string]bool{
	"true": true, "t": true, "1": true, "yes": true, "on": true, "false": false, "f": false, "0": false, "no": false, "off": false,
}

// additions contains the parameters that redlatch reads itself. [redis.ParseURL] reads all others. It knows skip_verify
// only with rediss://, whereas tls=true and the flags turn TLS on too.
//
// The parsers of go-redis for Sentinels and Clusters would give a URL another meaning. The first sends user:password@ to
// the Sentinels, the second rejects db, and both accept parameters that route commands to replicas.
var additions = map[string]kind{
	"username": textKind, "password": textKind, "sentinel_username": textKind, "sentinel_password": textKind,
	"master_name": nameKind, "cluster": switchKind, "addr": textKind,
	"tls": switchKind, "tls_server_name": hostKind, "skip_verify": switchKind,
}

// synonyms maps parameters to their other names. Go-redis rejects a URL that has both, and redlatch only warns.
var synonyms = map[string]string{"conn_max_idle_time": "idle_timeout", "conn_max_lifetime": "max_conn_age"}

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
			if err := checkParameter(name, value, *afterPassword); err != nil {
				return nil, err
			}
			query.Add(name, value)
			*afterPassword = *afterPassword || slices.Contains(passwordParameters, name)
		}
	}
	return query, nil
}

// checkParameter returns an error if a parameter is unknown or has an invalid value. The error never contains the value.
// If afterPassword is true, it does not contain an unknown name.
func checkParameter(name, value string, afterPassword bool) error {
	if _, err := parseOptions("", url.Values{name: {""}}); err != nil { // each known parameter may be empty
		return unknownParameter(name, value, afterPassword)
	}
	if _, err := parseOptions("", url.Values{name: {value}}); err != nil {
		return rejectedValue(name, err)
	}
	k, added := additions[name]
	if !added {
		k = nameKind // go-redis accepts any text as client_name, even a misplaced password
	}
	if value != "" && !k.accepts(value) {
		return fmt.Errorf("invalid %s value: %s", name, k.remedy)
	}
	return nil
}

// parseOptions lets go-redis read the database in a path, and all parameters but the [additions]. Its errors repeat their
// input, which can be a part of a password, so they must not reach the user.
func parseOptions(path string, query url.Values) (*redis.Options, error) {
	query = maps.Clone(query)
	for name := range additions {
		query.Del(name)
	}
	for name, synonym := range synonyms {
		if query.Has(name) {
			query.Del(synonym)
		}
	}
	u := url.URL{Scheme: "redis", Host: "host", Path: path, RawQuery: query.Encode()}
	return redis.ParseURL(u.String())
}

func unknownParameter(name, value string, afterPassword bool) error {
	switch {
	case afterPassword:
		return errors.New("unknown parameter after a password: remove the parameter, or write %26 for & in the password")
	case parameterName.MatchString(name) && strings.Trim(value, "=") != "":
		return fmt.Errorf("unknown parameter %s: see https://github.com/redlatch/redlatch/blob/main/docs/connecting.md", name)
	}
	return errors.New("unknown parameter: use name=value, as in redis://host?db=1")
}

// rejectedValue replaces the error of go-redis for a known parameter by an error that does not contain the value.
func rejectedValue(name string, err error) error {
	switch text := err.Error(); {
	case strings.Contains(text, name+" duration"):
		return fmt.Errorf("invalid %s duration: use 2 or 500ms", name)
	case strings.Contains(text, name+" boolean"):
		return fmt.Errorf("invalid %s value: use true or false", name)
	}
	return fmt.Errorf("invalid %s number: use a whole number that is not negative", name)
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
