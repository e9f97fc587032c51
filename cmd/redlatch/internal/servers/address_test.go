package servers

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// describe opens a list, or two lists separated by " => ". It returns the settings of the servers, followed by the
// warnings, or else the error.
func describe(list string, access Access) string {
	var parts, warnings []string
	access.Warn = func(text string) { warnings = append(warnings, "warning: "+text) }
	open := func() (*Configuration, error) { return New(list, access) }
	if from, to, joint := strings.Cut(list, " => "); joint {
		open = func() (*Configuration, error) { return NewJoint(from, to, access) }
	}
	c, err := open()
	if err != nil {
		return "error: " + err.Error()
	}
	defer c.Close()
	for _, s := range c.Servers {
		text, o := s.Name, s.options
		for _, setting := range []struct {
			present bool
			text    string
		}{
			{len(o.Addrs) > 1, fmt.Sprint(o.Addrs)}, {s.transport.encrypted, "TLS"}, {s.transport.skipVerify, "unverified"},
			{o.Password != "", o.Username + ":" + o.Password}, {o.SentinelPassword != "", "Sentinel " + o.SentinelUsername + ":" + o.SentinelPassword},
			{o.Protocol != 0, fmt.Sprint("RESP", o.Protocol)},
		} {
			if setting.present {
				text += " " + setting.text
			}
		}
		parts = append(parts, text)
	}
	return strings.Join(append(parts, warnings...), "; ")
}

// wantDescriptions compares results of describe. A wanted text that ends in "..." is a prefix.
func wantDescriptions(t *testing.T, access Access, tests map[string]string) {
	t.Helper()
	for list, want := range tests {
		got := describe(list, access)
		if prefix, open := strings.CutSuffix(want, "..."); got != want && !(open && strings.HasPrefix(got, prefix)) {
			t.Errorf("%q:\n got %s\nwant %s", list, got, want)
		}
	}
}

func TestListsAsSaved(t *testing.T) {
	wantDescriptions(t, Access{}, map[string]string{
		"redis://a:1\r\n":                "a:1",
		"\ufeffa:1\r\nb:1\r\n":           "a:1; b:1",
		"\u00a0a:1,\u00a0b:1\u200b":      "a:1; b:1",
		`"a:1, b:1"`:                     "a:1; b:1",
		`'a:1',"b:1",“c:1”`:              "a:1; b:1; c:1",
		`"redis://:it's@a:1"` + "\r":     "a:1 :it's",
		`redis://a:1?password="q"`:       `a:1 :"q"`,
		"tcp://10.0.0.1:6379":            "10.0.0.1:6379",
		"valkey://a/2,VALKEYS://b":       "a:6379/2; b:6379 TLS",
		"[::1]:1,redis://[fe80::1%25e0]": "[::1]:1; [fe80::1%e0]:6379",

		`"a:1`:           "error: invalid server: remove the quote at its beginning",
		"::1:6379":       "error: invalid server: use host:port, with an IPv6 address in brackets...",
		"a:1;b:1":        "error: invalid server: separate servers by commas...",
		"a:1,b":          "error: invalid server 2 of 2: use host:port...",
		"a:1/2":          "error: invalid server: with a database, use a URL...",
		"/run/redis":     "error: invalid server: for a Unix socket, use unix:///path",
		"unix://":        "error: invalid server: missing path of the socket...",
		"redis://a:0":    "error: invalid server: invalid port...",
		"redis://a,b:1?": "error: invalid server 2 of 2: parameters need a URL...",

		"a:1,password=p,ssl=False": "error: invalid server 2 of 3: settings such as password= and ssl= need a URL...",
		"redis://u:p,q@a:1":        "error: invalid server 1 of 2: if a password contains a comma or a space, write %2C or %20...",
		"redis://a?password=p q":   "error: invalid server 2 of 2: if a password contains a comma or a space...",
		"redis://a/0&password=p":   "error: invalid server: parameters begin with a question mark...",
	})
}

// An unset variable must not give a machine other servers than the rest.
func TestGapOfAnUnsetVariable(t *testing.T) {
	const noHost, emptyEntry = "error: invalid server: missing host...", "error: the list of servers has an empty entry..."
	wantDescriptions(t, Access{}, map[string]string{
		"redis://":                        noHost,
		"redis://:1":                      noHost,
		"rediss://u:p@/1":                 noHost,
		"tcp://:1":                        noHost,
		"redis://?master_name=m&addr=s:1": noHost,

		"a:1,,c:1":                             emptyEntry,
		",b:1,c:1":                             emptyEntry,
		"a:1, b:1, ":                           emptyEntry,
		`"a:1","","c:1"`:                       emptyEntry,
		"a:1 => a:1,b:1,":                      emptyEntry,
		JoinLists([]string{"a:1", "a:1,,c:1"}): emptyEntry,
	})
}

func TestNoSettingIsDropped(t *testing.T) {
	wantDescriptions(t, Access{}, map[string]string{
		"redis://a:1?cluster=1&addr=b:1":                                  "cluster a:1 [a:1 b:1]",
		"redis://a:1?cluster=True":                                        "cluster a:1",
		"redis://a:1?cluster=no":                                          "a:1",
		"redis://a:1?db=3&protocol=2":                                     "a:1/3 RESP2",
		"unix:///s?username=u&password=p&db=1":                            "/s/1 u:p",
		"redis://u:p@a:1?username=u&password=p":                           "a:1 u:p",
		"redis://a:1?tls=true&skip_verify=True":                           "a:1 TLS unverified",
		"redis://a:1?db=1&db=1":                                           "a:1/1",
		"redis://s?master_name=m&sentinel_username=u&sentinel_password=p": "m Sentinel u:p",

		"redis://a:1?cluster=maybe":     "error: invalid server: invalid cluster value: use true or false",
		"redis://a:1?master=m":          "error: invalid server: unknown parameter master: see...",
		"redis://a:1?db=1;protocol=2":   "error: invalid server: separate parameters by &...",
		"redis://:p@a:1?password=q":     "error: invalid server: the URL has two passwords...",
		"rediss://a:1?tls=false":        "error: invalid server: tls=false contradicts rediss://...",
		"unix:///s?tls=true":            "error: invalid server: a Unix socket does not use TLS...",
		"redis://a:1?skip_verify=true":  "error: a:1: skip_verify and tls_server_name need TLS...",
		"redis://a:1?tls_server_name=b": "error: a:1: skip_verify and tls_server_name need TLS...",

		"unix://run/s":                                    "/s; warning: /s: the text between unix:// and the next slash is ignored...",
		"redis://u@a:1":                                   "a:1; warning: a:1: the user in the URL is ignored without a password...",
		"redis://a:1#db=1":                                "a:1; warning: a:1: the text after # is ignored...",
		"redis://a:1/1?db=2":                              "a:1/2; warning: a:1/2: the database in the path is ignored...",
		"redis://a:1?db=1&db=2":                           "a:1/2; warning: a:1/2: db has different values...",
		"redis://a:1?master_name=m&master_name=n":         "m; warning: m: master_name has different values...",
		"redis://a:1?master_name=":                        "a:1; warning: a:1: master_name is ignored, because it has no value",
		"redis://a:1?cluster":                             "a:1; warning: a:1: cluster is ignored, because it has no value",
		"redis://a:1/2?cluster=true":                      "cluster a:1; warning: cluster a:1: the database is ignored...",
		"redis://a:1?cluster=true&master_name=m":          "m; warning: m: cluster is ignored with master_name",
		"redis://a:1?cluster=true&addr=b":                 "cluster a:1; warning: cluster a:1: an addr is ignored...",
		"redis://a:1?sentinel_password=p":                 "a:1; warning: a:1: sentinel_password is ignored without master_name",
		"redis://a:1?protocol=4":                          "a:1; warning: a:1: protocol is ignored unless it is 2 or 3",
		"redis://a:1?pool_size=9":                         "a:1; warning: a:1: pool_size is ignored...",
		"redis://a:1?conn_max_lifetime_jitter=1":          "a:1; warning: a:1: conn_max_lifetime_jitter is ignored without...",
		"redis://a:1?conn_max_idle_time=1&idle_timeout=2": "a:1; warning: a:1: idle_timeout is ignored with conn_max_idle_time",
	})
	wantDescriptions(t, Access{Password: "p"}, map[string]string{
		"redis://u@a:1,redis://:q@b:1": "a:1 u:p; b:1 :q",
		"redis://:q@b:1":               "b:1 :q; warning: the password of --password-file or REDLATCH_PASSWORD is ignored...",
	})
}

func TestParametersOfGoRedis(t *testing.T) {
	const invalid = "error: invalid server: "
	wantDescriptions(t, Access{}, map[string]string{
		"redis://a:1?cluster=yes&idle_timeout=1&max_conn_age=1m&db=0": "cluster a:1",
		"redis://u:p@s:1/2?master_name=m&read_timeout=-1":             "m/2 u:p",
		"redis://a:1/2?db=0":                "a:1; warning: a:1: the database in the path is ignored...",
		"redis://a:1?max_retries=-1":        "a:1; warning: a:1: max_retries is ignored...",
		"redis://a:1?read_buffer_size=4096": "a:1; warning: a:1: read_buffer_size is ignored...",

		"redis://a:1/-1":                               invalid + "invalid database: use a number...",
		"redis://a:1?db=-1":                            invalid + "invalid db number: use a whole number that is not negative",
		"redis://a:1?db=x&db=1":                        invalid + "invalid db number...",
		"redis://a:1?pool_fifo=maybe":                  invalid + "invalid pool_fifo value: use true or false",
		"redis://a:1?password=p&read_timeout=rest":     invalid + "invalid read_timeout duration: use 2 or 500ms",
		"redis://a:1?password=p&rest=1":                invalid + "unknown parameter after a password...",
		"redis://a:1?client_name=n?password=p":         invalid + "invalid client_name value: separate parameters by &",
		"redis://a:1?master_name=m&replica_only=true":  invalid + "unknown parameter replica_only...",
		"redis://a:1?cluster=true&route_randomly=true": invalid + "unknown parameter route_randomly...",
	})
}

func TestTimeoutsBesideASynonym(t *testing.T) {
	c, err := New("redis://a:1?read_timeout=3&conn_max_idle_time=1&idle_timeout=2", Access{})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if o := c.Servers[0].options; o.ReadTimeout != 3*time.Second || o.ConnMaxIdleTime != time.Second {
		t.Errorf("got %v and %v, want 3s and 1s", o.ReadTimeout, o.ConnMaxIdleTime)
	}
}

func TestSameServer(t *testing.T) {
	wantDescriptions(t, Access{}, map[string]string{
		"localhost:1,127.0.0.1:1":   "error: localhost:1 and 127.0.0.1:1 are the same server...",
		"a:1,A.:01":                 "error: a:1 and A.:01 are the same server...",
		"[::1]:1,[0::0:1]:1":        "error: [::1]:1 and [0::0:1]:1 are the same server...",
		"unix:///s,unix:////s":      "error: /s and //s are the same server...",
		"redis://a:1/1,redis://a:1": "a:1/1; a:1; warning: a:1/1 and a:1 are on one server...",
		"a:1 => A:1,b:1":            "a:1; b:1",

		"redis://a:1?cluster=1&addr=b:1,redis://b:1?cluster=1":            "error: cluster a:1 and cluster b:1 are the same server...",
		"redis://s:1?master_name=m,redis://t:1?master_name=m":             "error: m is listed twice: add further Sentinels with &addr=...",
		"redis://s:1?master_name=m => redis://t:1?master_name=m&addr=s:1": "m [s:1 t:1]",

		"a:1 => rediss://a:1":              "error: a:1 is listed with and without TLS...",
		"redis://:p@a:1 => redis://:q@a:1": "a:1 :p; warning: a:1: the user, the password or the parameters in --to are ignored...",
	})
}

func TestJoinLists(t *testing.T) {
	for _, test := range []struct {
		lists []string
		want  string
	}{
		{[]string{"a:1", "b:1", "c:1"}, "a:1 b:1 c:1"},
		{[]string{"a:1,b:1", "a:1,b:1"}, "a:1 b:1"},
		{[]string{`"a:1,b:1"`, "b:1 c:1"}, "a:1 b:1 c:1"},
		{[]string{"a:1,a:1"}, "a:1 a:1"},
	} {
		if got := JoinLists(test.lists); !slices.Equal(splitList(got), strings.Fields(test.want)) || hasEmptyEntry(got) {
			t.Errorf("%q: got %q, want %q", test.lists, got, test.want)
		}
	}
}
