//go:build unix

package main

import (
	"strings"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
	miniserver "github.com/alicebob/miniredis/v2/server"
)

// register names the given servers after their letters, and registers a list of clients there.
func (s moveSite) register(letters, list string) {
	for _, letter := range letters {
		s.servers[letter].Set("{redlatch}:node", string(letter)+" 0")
		s.servers[letter].ZAdd("{redlatch}:configurations", float64(time.Now().Add(time.Hour).UnixMilli()), list)
	}
}

// kill makes a server close each connection. Its port stays in use, so that no other test can receive it.
func (s moveSite) kill(letter rune) {
	s.servers[letter].Server().SetPreHook(func(peer *miniserver.Peer, _ string, _ ...string) bool {
		peer.Close()
		return true
	})
}

func TestPreviousJudgesTheListsOfClients(t *testing.T) {
	for _, test := range []struct {
		clients, previous, next, dead string
		status                        int
	}{
		// The steps of the guide.
		{"ab", "a", "abc", "", 0},
		{"ab", "a", "abc", "c", 0},
		{"ab", "abc", "a", "c", 0},
		{"ab", "abc", "abd", "c", 0},
		{"abc", "abc", "abcd", "", 0},
		{"abc", "abc", "abcd", "c", 0},
		{"abcd", "abc", "abd", "", 0},
		{"abcd", "abc", "abd", "c", 0},
		{"abcd", "abc", "abd", "a", 0},
		{"abcd", "abc", "abcde", "b", 0},
		{"abd", "abc", "abd", "a", 0},
		{"abcd", "abc", "abcde", "be", 0},

		// A stage is missing.
		{"abc", "abc", "abd", "", 1},
		{"abc", "abc", "abd", "c", 1},
		{"abc", "abc", "abd", "a", 1},
		{"abc", "abc", "abd", "d", 1},
		{"abc", "abc", "abd", "cd", 1},
		{"abc", "ab", "abd", "d", 1},
		{"abc", "abc", "abcde", "c", 1},
		{"abe", "abc", "abd", "a", 1},
		{"ab", "a", "acd", "d", 1},
		{"abe", "abcde", "abc", "ce", 1},
		{"abc", "abc", "de", "", 1},
		{"abc", "abc", "de", "c", 1},
		{"a", "a", "bcd", "", 1},
	} {
		t.Run(test.clients+" "+test.previous+" "+test.next+" "+test.dead, func(t *testing.T) {
			t.Parallel()
			s := newMoveSite(t)
			s.servers['d'], s.servers['e'] = miniredis.RunT(t), miniredis.RunT(t)
			s.register(test.clients, "majority("+strings.Join(strings.Split(test.clients, ""), ",")+")")
			for _, letter := range test.dead {
				s.kill(letter)
			}
			got := s.check(test.status, test.previous, test.next, "app:*")
			if test.status == 1 {
				s.wantParts(got, "error    clients use majority(", "first roll out a,b,c,d", "Do not finish the move")
			}
			if n := strings.Count(got, "might conflict"); n != test.status || strings.Contains(got, "check again") {
				t.Errorf("got\n%s\nwant one finding for a rejected list, none for another, and no advice to wait", got)
			}
			if warns := strings.Contains(got, "cannot see clients that started"); warns != (test.dead != "") {
				t.Errorf("got\n%s\nwant a warning about unseen clients only beside a dead server", got)
			}
		})
	}
}

func TestPreviousWithAJointList(t *testing.T) {
	t.Parallel()
	s := newMoveSite(t)
	s.servers['d'] = miniredis.RunT(t)
	s.register("abcd", "joint(majority(a),majority(b,c,d))")
	s.check(0, "a", "bcd", "job")
	s.kill('d')
	s.wantParts(s.check(0, "bcd", "a", "job"), "cannot see clients")
	s.wantParts(s.check(1, "a", "bcd", "job"), "start the servers that are down")
}

func TestPreviousRejectsAnUnreadableList(t *testing.T) {
	t.Parallel()
	s := newMoveSite(t)
	s.register("ab", "weighted(a,b)")
	s.wantParts(s.check(1, "a", "abc", "job"), `error    clients use "weighted(a,b)"`, "check with the version that its clients use")
	outputOf(t, 0, "check", "--redis", s.list("abc"), "job")
}

// A user without the rule for several servers cannot read the servers' names, but can read the locks.
func TestPreviousWithoutNames(t *testing.T) {
	t.Parallel()
	s := newMoveSite(t)
	s.set("a", "job", "v", time.Hour)
	s.deny('a', "TIME")
	s.wantParts(s.check(1, "a", "abc", "--no-fence", "job"), `the lock "job" is held`)
	s.wantParts(s.check(0, "a", "b", "--no-fence", "other"), "warning  the check cannot read which servers the clients use")
}
