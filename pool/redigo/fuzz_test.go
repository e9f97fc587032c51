package redigo_test

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/redigo"
)

// Names and values can contain any bytes. The server stores them unchanged, and the driver never
// confuses two names or two values.
func FuzzNames(f *testing.F) {
	f.Add("name", "value", "another name", "another value", false, false)
	f.Add("", "\x00", "\x00", "\x00\x00", true, false)
	f.Add("{tag}", "v", "{tag}rest", "V", false, true)
	f.Add("\xff\xfe", "\x80", "\xff", "\x81", true, true)
	f.Add("$5\r\nhello\r\n", "*1\r\n$4\r\nPING\r\n", "$5\r\nhello", "+OK\r\n", false, true)
	f.Add("n", "", "m", "v", false, false)
	f.Add("n", "1", "N", "01", false, false)
	f.Add(strings.Repeat("long ", 2000), "v", strings.Repeat("long ", 2000)+"!", strings.Repeat("v", 2000), false, true)

	s := protocoltest.NewServer(f)
	node := opened(f, kinds["Dial"](s.Addr()))
	server, err := net.Dial("tcp", s.Addr())
	if err != nil {
		f.Fatal(err)
	}
	f.Cleanup(func() { server.Close() })
	replies := bufio.NewReader(server)

	f.Fuzz(func(t *testing.T, name, value, otherName, otherValue string, cancelable, explain bool) {
		ctx := context.Background()
		if cancelable { // a cancellable context takes a different code path in the driver
			var cancel context.CancelFunc
			ctx, cancel = context.WithCancel(ctx)
			defer cancel()
		}
		want := func(state protocol.State, op protocol.Op, name, value string) {
			t.Helper()
			req := protocol.Request{Op: op, Name: name, Value: value, Expiry: time.Hour, Timeout: 30 * time.Second, Explain: explain}
			a, err := node.Ask(ctx, req)
			switch {
			case value == "" && !errors.Is(err, pool.ErrNotSent):
				t.Fatalf("%v %q with an empty value: got %v, %v, want ErrNotSent", op, name, a, err)
			case value != "" && (err != nil || a.State != state):
				t.Fatalf("%v %q with the value %q: got %v, %v, want %v", op, name, value, a, err, state)
			}
		}
		holds := func(state int, name, value string) { // checks the key directly on the server
			t.Helper()
			check := []string{"EVAL", protocol.Scripts()["check"].Text, "1", name, value}
			command := fmt.Sprintf("*%d\r\n", len(check))
			for _, word := range check {
				command += fmt.Sprintf("$%d\r\n", len(word)) + word + "\r\n"
			}
			var got string
			if _, err := io.WriteString(server, command); err != nil {
				t.Fatal(err)
			}
			for range 3 { // the length of the reply, a state and a time to live
				line, err := replies.ReadString('\n')
				if err != nil {
					t.Fatal(err)
				}
				got += line
			}
			if !strings.HasPrefix(got, fmt.Sprintf("*2\r\n:%d\r\n", state)) {
				t.Fatalf("check whether the key %q holds %q: got the reply %q, want the state %d", name, value, got, state)
			}
		}

		defer func() { // all runs share the server
			for _, left := range []string{name, otherName} {
				node.Ask(ctx, protocol.Request{Op: protocol.Release, Name: left, Value: value, Timeout: 30 * time.Second})
			}
		}()

		want(protocol.Yes, protocol.Acquire, name, value)
		want(protocol.Other, protocol.Acquire, name, value)
		if value == "" {
			return
		}
		holds(1, name, value)
		if otherName != name {
			holds(-1, otherName, value)
			want(protocol.Absent, protocol.Check, otherName, value)
			want(protocol.Yes, protocol.Acquire, otherName, value)
			want(protocol.Yes, protocol.Release, otherName, value)
		}
		if otherValue != value {
			for _, op := range []protocol.Op{protocol.Acquire, protocol.Check, protocol.Extend, protocol.Release} {
				want(protocol.Other, op, name, otherValue)
			}
		}
		want(protocol.Yes, protocol.Check, name, value)
		want(protocol.Yes, protocol.Extend, name, value)
		holds(1, name, value)
		want(protocol.Yes, protocol.Release, name, value)
		holds(-1, name, value)
	})
}

// Ask returns without a panic, whatever bytes the server sends. It returns Yes only if one of the
// replies reports success.
func FuzzReplies(f *testing.F) {
	for _, seed := range [][2]string{
		{"+OK\r\n", ""}, {"$-1\r\n", ""}, {"", "+OK\r\n"}, {"$2\r\nOK\r\n", ""}, {"-WRONGTYPE no\r\n", ""}, {"-\r\n", ""},
		{"*2\r\n*-1\r\n*-1\r\n:1\r\n", ""}, {":1\r\n", ""}, {":-1\r\n", ""}, {"-NOSCRIPT none\r\n:1\r\n", ""},
		{"*2\r\n:1\r\n:3600000\r\n", ""}, {"-NOSCRIPT none\r\n*2\r\n:0\r\n:-1\r\n", ""}, {"*2\r\n:1\r\n:9223372036854775807\r\n", ""},
		{"", "$-1\r\n*2\r\n:1\r\n:3600000\r\n"}, {"", "*2\r\n:2\r\n:3600000\r\n"}, {"*2\r\n-ERR in a reply\r\n:1\r\n", ""},
		{":", ":1"}, {"$3\r\nabcd", "%1\r\n+a\r\n:1\r\n"}, {"*1\r\n*1\r\n*1\r\n*0\r\n", "\r\n"},
	} {
		for op := range uint8(4) {
			f.Add([]byte(seed[0]), []byte(seed[1]), op, true)
		}
		f.Add([]byte(seed[0]), []byte(seed[1]), uint8(0), false)
	}
	huge := regexp.MustCompile(`[*$]0*[1-9]\d{4}`) // redigo allocates as much memory as a reply announces
	yes := regexp.MustCompile(`OK\r\n|:0*[12]\r\n`)
	f.Fuzz(func(t *testing.T, first, second []byte, op uint8, explain bool) {
		if huge.Match(first) || huge.Match(second) {
			t.Skip()
		}
		replies := [][]byte{first, second} // the replies on the first and on the second connection
		dials := 0
		p := &redis.Pool{MaxIdle: 1, Dial: func() (redis.Conn, error) {
			if dials == 100 { // ends an endless loop, which the test then reports
				return nil, errors.New("connection refused")
			}
			c := &recordedConn{in: strings.NewReader("")}
			if dials < len(replies) {
				c.in = bytes.NewReader(replies[dials])
			}
			dials++
			return redis.NewConn(c, 0, 0), nil
		}}
		defer p.Close()
		req := protocol.Request{Op: protocol.Acquire + protocol.Op(op%4), Name: "n", Value: "v", Expiry: time.Hour, Explain: explain}
		a, err := redigo.NewPool(p).Ask(context.Background(), req)
		switch most := 3 * (1 + p.MaxIdle + 1); {
		case dials > most:
			t.Errorf("%d connections were made, want at most %d", dials, most)
		case err != nil && (a.State != 0 || a.TTL != 0), err == nil && a.State == 0:
			t.Errorf("got %v, %v", a, err)
		case a.State == protocol.Yes && !yes.Match(first) && !yes.Match(second):
			t.Errorf("got yes, but no reply justifies that")
		case a.TTL < 0 && a.TTL != protocol.NoExpiry:
			t.Errorf("got the time to live %v", a.TTL)
		}
	})
}

// recordedConn is a connection that reads from a fixed buffer and discards all writes.
type recordedConn struct {
	net.Conn
	in io.Reader
}

func (h *recordedConn) Read(b []byte) (int, error)       { return h.in.Read(b) }
func (h *recordedConn) Write(b []byte) (int, error)      { return len(b), nil }
func (h *recordedConn) SetReadDeadline(time.Time) error  { return nil }
func (h *recordedConn) SetWriteDeadline(time.Time) error { return nil }
func (h *recordedConn) Close() error                     { return nil }
