package servers

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch/internal/display"
)

// An address is a valid entry in a list of servers. docs/connecting.md describes the forms.
//
// A password with a special character can end up in any part of any entry. Errors therefore name an entry by its
// position, and do not repeat its text.
type address struct {
	url   url.URL    // without parameters; the scheme is redis, rediss or unix
	query url.Values // known parameters with valid values
	bare  bool       // the entry is host:port, and leaves open whether the server uses TLS

	pathDB  int            // the database in the path, or 0
	options *redis.Options // what go-redis has read from query
}

// schemes maps each accepted scheme to a scheme of go-redis.
var schemes = map[string]string{
	"redis": "redis", "valkey": "redis", "tcp": "redis", "rediss": "rediss", "valkeys": "rediss", "unix": "unix",
}

// splitList returns the entries of a list.
func splitList(list string) []string {
	var entries []string
	for _, entry := range strings.FieldsFunc(Trim(list), func(r rune) bool { return strings.ContainsRune(", \t\r\n", r) }) {
		if entry = Trim(entry); entry != "" {
			entries = append(entries, entry)
		}
	}
	return entries
}

// hasEmptyEntry reports whether a list has the gap that an unset variable leaves in "$A,$B,$C". The other servers would form
// another quorum.
func hasEmptyEntry(list string) bool {
	return slices.ContainsFunc(strings.Split(Trim(list), ","), func(entry string) bool { return Trim(entry) == "" })
}

// JoinLists returns one list with the servers of several lists. It omits an address that an earlier list contains.
func JoinLists(lists []string) string {
	var joined, earlier []string
	for _, list := range lists {
		entries := splitList(list)
		if fresh := slices.DeleteFunc(slices.Clone(entries), func(e string) bool { return slices.Contains(earlier, e) }); len(fresh) < len(entries) && !hasEmptyEntry(list) {
			list = strings.Join(fresh, ",")
		}
		if list = Trim(list); list != "" {
			joined = append(joined, list)
		}
		earlier = append(earlier, entries...)
	}
	return strings.Join(joined, ",")
}

// hostAndPort matches a text that has no room for a password.
var hostAndPort = regexp.MustCompile(`^[\w.-]*(:\d{0,5})?$`)

// parseList returns the addresses in a list. Its errors contain no password.
func parseList(list string) ([]address, error) {
	entries := splitList(list)
	if len(entries) == 0 {
		return nil, errors.New("missing server: use host:port, such as localhost:6379")
	}
	invalid := func(i int, err error) error {
		switch {
		case len(entries) > 1:
			return fmt.Errorf("invalid server %d of %d: %w", i+1, len(entries), err)
		case hostAndPort.MatchString(entries[i]):
			return fmt.Errorf("invalid server %s: %w", display.Quoted(entries[i]), err)
		}
		return fmt.Errorf("invalid server: %w", err)
	}
	addresses := make([]address, len(entries))
	var err error
	for i, entry := range entries {
		if addresses[i], err = parseAddress(entry); err != nil {
			if isSplitPassword(entries, i) {
				err = errors.New("if a password contains a comma or a space, write %2C or %20; otherwise " + err.Error())
			}
			return nil, invalid(i, err)
		}
	}
	if hasEmptyEntry(list) {
		return nil, errors.New("the list of servers has an empty entry: add the missing server, or remove the comma")
	}
	var afterPassword bool
	for i := range addresses {
		a := &addresses[i]
		if a.query, err = parseQuery(a.url.RawQuery, &afterPassword); err != nil {
			return nil, invalid(i, err)
		}
		if a.options, err = parseOptions("", a.query); err != nil { // parseQuery has checked each parameter alone
			return nil, invalid(i, errors.New("go-redis rejects this combination of parameters: remove some of them"))
		}
		a.url.RawQuery = ""
		if err := a.checkParameters(); err != nil {
			return nil, invalid(i, err)
		}
	}
	return addresses, nil
}

// isSplitPassword reports whether the invalid entry i might be a part of a URL with a separator in its password.
func isSplitPassword(entries []string, i int) bool {
	isEnd := func(entry string) bool { return strings.Contains(entry, "@") && !strings.Contains(entry, "://") }
	return strings.Contains(entries[i], "://") && slices.ContainsFunc(entries[i+1:], isEnd) ||
		i > 0 && strings.Contains(entries[i-1], "://") && (isEnd(entries[i]) || passwordSetting.MatchString(entries[i-1]))
}

var (
	errHostPort = errors.New("use host:port, such as localhost:6379")
	errEncoding = errors.New("use redis://user:password@host:port, and percent-encode special characters in the password, such as %40 for @")
)

// parseAddress parses an entry of a list, except for its parameters.
func parseAddress(entry string) (address, error) {
	if strings.ContainsAny(entry[:1], `"'`) {
		return address{}, errors.New("remove the quote at its beginning")
	}
	scheme, rest, isURL := strings.Cut(entry, "://")
	if !isURL {
		return address{url: url.URL{Scheme: "redis", Host: entry}, bare: true}, checkBare(entry)
	}
	scheme = strings.ToLower(scheme)
	if schemes[scheme] == "" {
		return address{}, unknownScheme(scheme)
	}
	u, err := url.Parse(schemes[scheme] + "://" + rest)
	if _, host, hasUser := strings.Cut(rest, "@"); err != nil || hasUser && (u.User == nil || strings.ContainsAny(host, "@#")) {
		return address{}, errEncoding
	}
	a := address{url: *u, bare: scheme == "tcp"}
	switch {
	case passwordSetting.MatchString(u.Host + u.Path):
		return address{}, errors.New("parameters begin with a question mark, as in redis://host?db=1&password=PASSWORD")
	case u.Scheme == "unix" && strings.TrimSpace(u.Path) == "":
		return address{}, errors.New("missing path of the socket: use unix:///path")
	case u.Scheme == "unix":
		return a, nil
	case u.Hostname() == "":
		return address{}, errors.New("missing host: add the host to the URL, or set the variable that should contain it")
	case !isHost(u.Hostname()):
		return address{}, errors.New("invalid host: use a name or an IP address, with an IPv6 address in brackets")
	case u.Port() != "" && !isPort(u.Port()):
		return address{}, errors.New("invalid port: use a number from 1 to 65535")
	}
	inPath, err := parseOptions(u.Path, nil)
	if err != nil {
		return address{}, errors.New("invalid database: use a number, as in redis://host/1")
	}
	a.pathDB = inPath.DB
	return a, nil
}

// unknownScheme returns the error for a scheme that redlatch does not accept. Other clients have schemes such as
// redis+sentinel and redis-cluster.
func unknownScheme(scheme string) error {
	switch {
	case strings.Contains(scheme, "sentinel"):
		return errors.New("unknown scheme: for Sentinels, use redis://host:26379?master_name=NAME&addr=other:26379, or rediss:// for TLS")
	case strings.Contains(scheme, "cluster"):
		return errors.New("unknown scheme: for a Cluster, use redis://host:6379?cluster=true&addr=other:6379, or rediss:// for TLS")
	}
	return errors.New("unknown scheme: use redis://, rediss:// for TLS, or unix://")
}

// checkBare returns an error unless entry is host:port.
func checkBare(entry string) error {
	switch {
	case isHostPort(entry):
		return nil
	case strings.Contains(entry, "@"):
		return errors.New("with a user or a password, use a URL such as redis://user:password@host:port")
	case strings.Contains(entry, "?"):
		return errors.New("parameters need a URL, such as redis://host:port?master_name=NAME&addr=other:port")
	case strings.Contains(entry, "="):
		return errors.New("settings such as password= and ssl= need a URL: use redis://:password@host:port, or rediss:// for TLS")
	case strings.HasPrefix(entry, "/"):
		return errors.New("for a Unix socket, use unix:///path")
	case strings.Contains(entry, "/"):
		return errors.New("with a database, use a URL such as redis://host:port/1")
	case strings.Contains(entry, ";"):
		return errors.New("separate servers by commas, not by semicolons")
	case strings.Count(entry, ":") > 1:
		return errors.New("use host:port, with an IPv6 address in brackets, such as [::1]:6379")
	}
	return errHostPort
}

func isHostPort(text string) bool {
	host, port, err := net.SplitHostPort(text)
	return err == nil && isHost(host) && isPort(port)
}

var hostName = regexp.MustCompile(`^[\pL\pN_.-]+$`)

func isHost(host string) bool { return hostName.MatchString(host) || isIP(host) }

func isIP(host string) bool {
	_, err := netip.ParseAddr(host)
	return err == nil
}

func isPort(port string) bool {
	number, err := strconv.ParseUint(port, 10, 16)
	return err == nil && number > 0
}

// requiresTLS reports whether the address itself turns TLS on.
func (a address) requiresTLS() bool { return a.url.Scheme == "rediss" || a.isOn("tls") }

// hasPassword reports whether the address contains a password, even an empty one.
func (a address) hasPassword() bool {
	_, has := a.url.User.Password()
	return has || slices.ContainsFunc(passwordParameters, a.query.Has)
}

// withoutPasswords returns the text of an equal address that has no passwords.
func (a address) withoutPasswords() string {
	u, query := a.url, url.Values{}
	for name, values := range a.query {
		if name == "addr" {
			values = slices.DeleteFunc(slices.Clone(values), func(v string) bool { return !isHostPort(v) })
		}
		if !slices.Contains(passwordParameters, name) {
			query[name] = values
		}
	}
	if u.User != nil {
		u.User = url.User(u.User.Username())
	}
	u.RawQuery, u.Fragment = query.Encode(), ""
	text := strings.TrimPrefix(u.String(), u.Scheme+":")
	switch {
	case !a.bare:
		return u.Scheme + ":" + text
	case isHostPort(u.Host) && u == url.URL{Scheme: u.Scheme, Host: u.Host}:
		return u.Host
	}
	return "tcp:" + text
}
