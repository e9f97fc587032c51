package status

import (
	"strings"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"

	"github.com/redlatch/redlatch/cmd/redlatch/internal/servers"
	"github.com/redlatch/redlatch/internal/owner"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/survey"
	"github.com/redlatch/redlatch/pool"
)

func TestVerdict(t *testing.T) {
	by := func(owner string, ttl time.Duration) protocol.Record {
		return protocol.Record{Held: true, Owner: owner, TTL: ttl}
	}
	var free protocol.Record
	const unreachable = "away"
	down := protocol.Record{Owner: unreachable}
	tests := []struct {
		name    string
		records []protocol.Record
		want    survey.Verdict
		owner   string
		left    TTL
	}{
		{"one server, held", []protocol.Record{by("a", 5*time.Second)}, Held, "a", 5000},
		{"one server, free", []protocol.Record{free}, Free, "", 0},
		{"one server, unreachable", []protocol.Record{down}, Unknown, "", 0},
		{"a key without a value", []protocol.Record{by("", time.Second)}, Held, "", 1000},
		{"a key that never expires", []protocol.Record{by("a", protocol.NoExpiry)}, Held, "a", NoExpiry},
		{"the time until a majority of the keys is left", []protocol.Record{by("a", time.Second), by("a", 3*time.Second), by("a", 2*time.Second)}, Held, "a", 2000},
		{"a majority", []protocol.Record{by("a", time.Second), by("a", 3*time.Second), by("b", 9*time.Second)}, Held, "a", 1000},
		{"a majority, and an unreachable server", []protocol.Record{by("a", time.Second), by("a", 3*time.Second), down}, Held, "a", 1000},
		{"two unreachable servers", []protocol.Record{by("a", time.Second), down, down}, Unknown, "", 0},
		{"a key on a minority", []protocol.Record{by("a", time.Second), free, free}, Free, "", 0},
		{"no client has a majority", []protocol.Record{by("a", time.Second), by("b", time.Second), free}, Undecided, "", 0},
		{"the unreachable server would decide", []protocol.Record{by("a", time.Second), free, down}, Undecided, "", 0},
	}
	for _, test := range tests {
		c, err := servers.New(strings.Join([]string{"a:1", "b:1", "c:1"}[:len(test.records)], ","), servers.Access{})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		replies := make([]servers.Reply[protocol.Record], len(test.records))
		for i, r := range test.records {
			if replies[i].Value = r; r.Owner == unreachable {
				replies[i].Err = pool.ErrNoAnswer
			}
		}
		l := lockOf(c, "night", replies)
		if l.Verdict != test.want || l.Owner != test.owner || l.TTL != test.left {
			t.Errorf("%s: got %s by %q, %v, want %s by %q, %v", test.name, l.Verdict, l.Owner, l.TTL, test.want, test.owner, test.left)
		}
	}
}

const (
	holder = "web-1/42/ABCDEFGHIJKLMNOPQRSTUVQ="
	done   = holder + "/retained"
)

func TestText(t *testing.T) {
	l := Lock{
		Name: "night", Verdict: Held, Owner: holder, TTL: 12340, Waiting: 7,
		Nodes: []Node{{Server: "a:1", Held: true, Owner: holder, TTL: 12340}, {Server: "bb:1"}, {Server: "c:1", Error: "refused"}},
		Queue: []Waiter{{Owner: "short", Waited: 1500}, {Owner: "another program's value"}, {Owner: "x"}, {Owner: "x"}, {Owner: "x"}, {Owner: "x"}},
	}
	want := `night: held by web-1, process 42 (ABCDEFGH...), 12.3s left
  a:1   held by web-1, process 42 (ABCDEFGH...), 12.3s left
  bb:1  free
  c:1   error: refused
  1. waiting for 1.5s: short
  2. waiting for 0s: another program's value
  3. waiting for 0s: x
  4. waiting for 0s: x
  5. waiting for 0s: x
  and 2 more
`
	if got := l.String(); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	for want, l := range map[string]Lock{
		"n: free\n":                     {Verdict: Free},
		"n: no client has a majority\n": {Verdict: Undecided},
		"n: unknown, because too few servers have answered\n":                         {Verdict: Unknown},
		"n: retained after the work of web-1, process 42 (ABCDEFGH...), 3m12s left\n": {Verdict: Held, Owner: done, TTL: 192000},
	} {
		l.Name, l.Nodes = "n", make([]Node, 1)
		if got := l.String(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// Query reports the host and the process of the holder, even if the holder is a program that uses the library.
func TestQuery(t *testing.T) {
	server := miniredis.RunT(t)
	c, err := servers.New(server.Addr(), servers.Access{})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if err := c.Locker().NewMutex("night").Lock(t.Context()); err != nil {
		t.Fatal(err)
	}
	host, process, _ := strings.Cut(owner.Process(), "/")
	want := "night: held by " + host + ", process " + process + " ("
	if l := Query(t.Context(), c, "night"); !strings.HasPrefix(l.String(), want) || l.Retained {
		t.Errorf("got %v and retained %v, want %s...", l, l.Retained, want)
	}
	server.Set("night", done)
	if l := Query(t.Context(), c, "night"); l.Verdict != Held || !l.Retained {
		t.Errorf("got %s and retained %v, want a lock that is held and retained", l.Verdict, l.Retained)
	}
}
