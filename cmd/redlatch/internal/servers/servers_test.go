package servers

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/quorum"
)

func TestNew(t *testing.T) {
	tests := []struct {
		list  string
		names string
		err   string
	}{
		{"localhost:6379", "localhost:6379", ""},
		{"10.0.0.1:1, 10.0.0.2:65535,[::1]:6379", "10.0.0.1:1 10.0.0.2:65535 [::1]:6379", ""},
		{"redis://a rediss://u:p@b:1/2 unix:///run/redis.sock", "a:6379 b:1/2 /run/redis.sock", ""},
		{"redis://u:p%40@s:26379/3?master_name=m&addr=t:26379&sentinel_password=q", "m/3", ""},
		{"redis://c:1?cluster=true&addr=d:2", "cluster c:1", ""},
		{"localhost", "", `invalid server "localhost": use host:port, such as localhost:6379`},
		{"", "", "missing server: use host:port, such as localhost:6379"},
		{" ,", "", "missing server: use host:port, such as localhost:6379"},
		{":6379", "", `invalid server ":6379": use host:port, such as localhost:6379`},
		{"a:0", "", `invalid server "a:0": use host:port, such as localhost:6379`},
		{"a:65536", "", `invalid server "a:65536": use host:port, such as localhost:6379`},
		{"a:redis", "", `invalid server: use host:port, such as localhost:6379`},
		{"a:1,b:1, redis://u:p@a:1", "", "a:1 is listed twice: list each server once"},
		{"http://a:1", "", "invalid server: unknown scheme: use redis://, rediss:// for TLS, or unix://"},
		{"redis+sentinel://:secret@a:1/m", "", "invalid server: unknown scheme: for Sentinels, use redis://host:26379?master_name=NAME&addr=other:26379, or rediss:// for TLS"},
		{"Redis-Sentinel://a:1,b:2/m/0", "", "invalid server 1 of 2: unknown scheme: for Sentinels, use redis://host:26379?master_name=NAME&addr=other:26379, or rediss:// for TLS"},
		{"redis+cluster://a:1", "", "invalid server: unknown scheme: for a Cluster, use redis://host:6379?cluster=true&addr=other:6379, or rediss:// for TLS"},
		{"redis://u:secret@a:1/x", "", "invalid server: invalid database: use a number, as in redis://host/1"},
		{"redis://a:1?addr=b:2", "", "invalid server: the parameter addr needs master_name or cluster=true: separate independent servers by commas"},
	}
	for _, test := range tests {
		c, err := New(test.list, Access{})
		text := ""
		if err != nil {
			text = err.Error()
		} else {
			defer c.Close()
		}
		if text != test.err || err == nil && strings.Join(c.Names(), " ") != test.names {
			t.Errorf("%q: got %q, %q, want %q, %q", test.list, c.Names(), text, test.names, test.err)
		}
	}
	if _, err := New(many(quorum.MaxNodes+1), Access{}); err == nil || !strings.Contains(err.Error(), "list at most 64") {
		t.Error("got nil for too many servers, want an error")
	}
}

func TestWithoutPasswords(t *testing.T) {
	for list, want := range map[string]string{
		"":                       "",
		"a:1, b:1":               "a:1,b:1",
		"redis://u:secret@a:1/2": "redis://u@a:1/2",
		"rediss://:secret@a:1":   "rediss://@a:1",
		"redis://u@s:1?master_name=m&sentinel_password=secret&addr=t:1": "redis://u@s:1?addr=t%3A1&master_name=m",
		"redis://a:1?sentinel_password=secret,b:1":                      "redis://a:1,b:1",
		"redis://a:1?sentinel_password=secret%,b:1":                     "invalid",
		"\"valkeys://a:1?password=se#cret\"\r\n":                        "rediss://a:1",
		"tcp://:secret@a:1":                                             "tcp://@a:1",
		"redis://u:12,secret@a:1":                                       "invalid",
		"unix://u:secret@/run/redis.sock?db=1":                          "unix://u@/run/redis.sock?db=1",
		"a:1,redis://u:sec/ret@b:1":                                     "invalid",
	} {
		got := WithoutPasswords(list)
		if got != want {
			t.Errorf("%q: got %q, want %q", list, got, want)
		}
		if c, err := New(got, Access{}); err == nil {
			c.Close()
		} else if strings.Contains(want, ":") {
			t.Errorf("%q: %v", got, err)
		}
	}
}

// many returns a list of n servers.
func many(n int) string {
	var all []string
	for i := range n {
		all = append(all, fmt.Sprintf("a:%d", i+1))
	}
	return strings.Join(all, ",")
}

// No error contains a password, even if the URL is invalid.
func TestErrorsWithoutPasswords(t *testing.T) {
	for _, list := range []string{
		"redis://u:se/cret@a:1", "redis://u:se#cret@a:1", "redis://u:se?cret@a:1", "redis://u:se%cret@a:1", "u:secret@a:1",
		"redis://u:secret@a:port", "redis://u:secret@a:1/x", "ftp://u:secret@a:1", "redis://u:se cret@a:1", "redis://u:se,cret@a:1", "redis://u:s@e/cret@a:1", "redis://u:s@e#cret", "redis://u:s@e?cret@a:1",
	} {
		if _, err := New(list, Access{}); err == nil || strings.Contains(err.Error(), "cret") {
			t.Errorf("%s: got %v, want an error without the password", list, err)
		}
		if got := WithoutPasswords(list); strings.Contains(got, "cret") {
			t.Errorf("%s: got %s, want no password", list, got)
		}
	}
	for _, list := range []string{"redis://u:secret@a:1", "redis://:secret@a:1", "redis://a:1?master_name=m&sentinel_password=secret"} {
		if _, err := New(list, Access{OnCommandLine: true}); err == nil || !strings.Contains(err.Error(), "are visible") || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: got %v, want an error without the password", list, err)
		}
	}
	if _, err := New("redis://user@a:1", Access{OnCommandLine: true}); err != nil {
		t.Errorf("without a password: got %v, want nil", err)
	}
}

func TestJoint(t *testing.T) {
	c, err := NewJoint("a:1", "b:1,a:1,c:1", Access{})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if got, want := c.Names(), []string{"a:1", "b:1", "c:1"}; !slices.Equal(got, want) {
		t.Errorf("got servers %q, want %q", got, want)
	}
	if want := quorum.Joint(0b001, 0b111); c.Rule() != want {
		t.Errorf("got rule %v, want %v", c.Rule(), want)
	}
	if err := c.Locker().NewMutex("n").Lock(canceled()); err == nil || !strings.Contains(err.Error(), "context canceled") {
		t.Errorf("got %v, want the error of the cancelled context", err)
	}
}

func canceled() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}

func TestPingNamesFailingServers(t *testing.T) {
	working, locked := miniredis.RunT(t), miniredis.RunT(t)
	all := []string{working.Addr(), protocoltest.UnusedAddr(t), locked.Addr()}
	locked.RequireAuth("secret")
	ping := func(list string, access Access) error {
		c, err := New(list, access)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		return c.Ping(t.Context())
	}
	if err := ping(working.Addr(), Access{}); err != nil {
		t.Errorf("got %v, want nil", err)
	}
	err := ping(strings.Join(all, ","), Access{})
	if err == nil {
		t.Fatal("got nil, want an error")
	}
	lines := strings.Split(err.Error(), "\n")
	if len(lines) != 2 || !strings.Contains(lines[0], all[1]+": ") || !strings.Contains(lines[1], locked.Addr()+": NOAUTH") {
		t.Errorf("got %q, want a line for each of two servers", lines)
	}
	if err := ping(locked.Addr(), Access{Password: "secret"}); err != nil {
		t.Errorf("with the password: got %v, want nil", err)
	}
}

func TestErrorTexts(t *testing.T) {
	c, err := New("a:1,b:1,c:1,d:1", Access{})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	refused := &net.OpError{Op: "dial", Net: "tcp", Err: errors.New("connection refused")}
	got := c.ErrorTexts([]error{refused, refused, nil, errors.New("NOAUTH Authentication required.")})
	want := "a:1: dial tcp: connection refused; b:1: dial tcp: connection refused (start the server, or correct --redis); " +
		"d:1: NOAUTH Authentication required (set the password with --password-file or REDLATCH_PASSWORD)"
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestLockUsesAllServers(t *testing.T) {
	a, b := miniredis.RunT(t), miniredis.RunT(t)
	c, err := New(a.Addr()+" "+b.Addr(), Access{})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	mutex := c.Locker().NewMutex("lock", redlatch.WithExpiry(time.Hour), redlatch.WithNodeTimeout(time.Minute))
	if err := mutex.Lock(t.Context()); err != nil {
		t.Fatal(err)
	}
	if !a.Exists("lock") || !b.Exists("lock") { // with two servers, both must grant the lock
		t.Error("the lock is not on both servers")
	}
	if err := mutex.Unlock(t.Context()); err != nil {
		t.Errorf("got %v, want nil", err)
	}
}
