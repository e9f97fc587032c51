//go:build unix

package main

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
	miniserver "github.com/alicebob/miniredis/v2/server"

	"github.com/redlatch/redlatch/cmd/redlatch/internal/move"
	"github.com/redlatch/redlatch/internal/owner"
	"github.com/redlatch/redlatch/internal/protocol"
)

// A moveSite has the servers a, b and c. Their keys do not age.
type moveSite struct {
	*testing.T
	servers map[rune]*miniredis.Miniredis
}

func newMoveSite(t *testing.T) moveSite {
	return moveSite{t, map[rune]*miniredis.Miniredis{'a': miniredis.RunT(t), 'b': miniredis.RunT(t), 'c': miniredis.RunT(t)}}
}

// list returns the addresses of the servers with the given letters.
func (s moveSite) list(letters string) string {
	var addresses []string
	for _, letter := range letters {
		addresses = append(addresses, s.servers[letter].Addr())
	}
	return strings.Join(addresses, ",")
}

// set stores a key on the servers with the given letters. With a ttl of 0, the key does not expire.
func (s moveSite) set(letters, name, value string, ttl time.Duration) {
	for _, letter := range letters {
		s.servers[letter].Set(name, value)
		if ttl > 0 {
			s.servers[letter].SetTTL(name, ttl)
		}
	}
}

// deny makes a server refuse a command, also in scripts.
func (s moveSite) deny(letter rune, denied string) {
	s.servers[letter].Server().SetPreHook(func(peer *miniserver.Peer, command string, _ ...string) bool {
		if command == denied {
			peer.WriteError("NOPERM this user has no permissions to run this command")
		}
		return command == denied
	})
}

// check checks a move, and returns the output.
func (s moveSite) check(status int, previous, next string, args ...string) string {
	s.Helper()
	return outputOf(s.T, status, append([]string{"check", "--previous", s.list(previous), "--redis", s.list(next)}, args...)...)
}

// wantLocks checks a move, and compares the reported locks and the exit status.
func (s moveSite) wantLocks(previous, next, name string, want ...string) {
	s.Helper()
	var report struct{ Previous move.Summary }
	if err := json.Unmarshal([]byte(s.check(min(len(want), 1), previous, next, "--json", name)), &report); err != nil {
		s.Fatal(err)
	}
	var got []string
	for _, l := range report.Previous.Locks {
		got = append(got, l.Name)
	}
	if !slices.Equal(got, want) || !report.Previous.Complete {
		s.Errorf("from %s to %s: got %+v, want the locks %q", previous, next, report.Previous, want)
	}
}

func (s moveSite) wantParts(got string, parts ...string) {
	s.Helper()
	for _, part := range parts {
		if !strings.Contains(got, part) || strings.Contains(got, "Secret") {
			s.Errorf("got\n%s\nwant %q, and no secret", got, part)
		}
	}
}

func TestPreviousFindsExposedLocks(t *testing.T) {
	t.Parallel()
	s := newMoveSite(t)
	for _, letters := range []string{"a", "b", "ab", "ac", "bc", "abc"} {
		s.set(letters, letters, "v", time.Hour)
	}
	s.set("a", "empty", "", time.Hour)
	s.set("a", "other", "v", time.Hour)
	s.set("bc", "other", "w", time.Hour)
	s.set("a", "shorter", "v", time.Hour)
	s.set("bc", "shorter", "v", time.Minute)
	s.set("a", "skewed", "v", time.Hour)
	s.set("b", "skewed", "v", time.Hour-900*time.Millisecond)
	s.set("a", "soon", "v", 900*time.Millisecond)
	s.set("a", "a:redlatch:{a}:fence", "1 x", time.Hour)
	s.set("a", "{a}:redlatch-fence", "1 x", time.Hour)
	s.set("a", "data", "v", 0)
	s.servers['a'].HSet("hash", "field", "v")
	s.wantLocks("a", "abc", "*", "a", "empty", "other", "shorter", "soon")
	s.wantLocks("abc", "a", "*", "bc", "other")
	s.wantLocks("ab", "abc", "a", "a") // a lock of an earlier stage counts in the next one too
	s.wantLocks("a", "ab", "*")
	s.wantLocks("abc", "ab", "*")
	s.wantLocks("a", "abc", "s")
	s.wantLocks("a", "abc", "hash")
	s.wantParts(outputOf(t, 0, "check", "--from", s.list("a"), "--to", s.list("abc"), "--previous", s.list("a"), "*"), "check again with --redis")
	s.wantParts(s.check(1, "a", "a", "--previous", s.list("bc"), "bc"), `the lock "bc"`)
}

func TestPreviousReport(t *testing.T) {
	t.Parallel()
	s := newMoveSite(t)
	s.set("a", "app:WithFence %s\n\xff", "Secret", time.Minute+time.Millisecond)
	s.set("a", "app:daily", valueOf("Secret")+"/retained", 12*time.Hour)
	s.set("a", "app:data", "Secret", 0)
	before := s.servers['a'].Dump()
	s.wantParts(s.check(1, "a", "abc", "app:*", "job?"), "wait 12h,", `do not count as locks: "app:data"`, `"job?" stand for themselves`,
		`error    the lock "app:WithFence %s\n\xff" is held on the previous servers for another 1m1s`)
	s.wantParts(s.check(1, "a", "abc", "--json", "app:*", "app:daily"),
		`"locks":[{"name":"app:daily","left_ms":43200000},{"name":"app:With`, `"name_base64":`, `"wait_ms":43200000}`)
	if got := s.servers['a'].Dump() + s.servers['b'].Dump(); got != before {
		t.Errorf("got the keys\n%s\nwant\n%s", got, before)
	}
	if got := outputOf(t, 0, "check", "--json", "--redis", s.list("abc"), "app:*"); strings.Contains(got, "previous") {
		t.Errorf("got %s, want nothing about a move without the flag", got)
	}
}

func TestPreviousNotesNamesWithoutKeys(t *testing.T) {
	t.Parallel()
	s := newMoveSite(t)
	s.set("ab", "app:job", "v", time.Hour)
	s.set("ab", protocol.PermitKey("pool", 1), "v", time.Hour)
	got := s.check(0, "a", "abc", "app:", "app:*", "app:job", "pool", "typo*")
	s.wantParts(got, `note     no lock on the previous servers matches "app:", "typo*": `, "end a prefix with *")
	s.deny('a', "SCAN")
	if got := s.check(1, "a", "abc", "app:*"); strings.Contains(got, "matches") {
		t.Errorf("got\n%s\nwant no note about keys that the check could not read", got)
	}
}

func TestPreviousDoesNotReassureAfterOtherErrors(t *testing.T) {
	t.Parallel()
	s := newMoveSite(t)
	s.wantParts(s.check(0, "a", "b", "job"), "do not prevent the move")
	s.wantParts(s.check(1, "a", "b", "--restart-guard", "3600", "job"), "Do not finish the move yet: there is no lock to wait for")
}

func TestPreviousCountsEachReader(t *testing.T) {
	t.Parallel()
	s := newMoveSite(t)
	setReaders(s.servers['a'], "old", "middle")
	setReaders(s.servers['b'], "middle")
	s.wantLocks("a", "abc", "job", "job")
	setReaders(s.servers['c'], "old")
	s.wantLocks("a", "abc", "job")
	s.deny('a', "ZRANGEBYSCORE")
	s.deny('b', "ZRANGEBYSCORE")
	s.wantLocks("a", "abc", "job", "job")
}

func TestPreviousFindsPermitsWithoutScan(t *testing.T) {
	t.Parallel()
	s := newMoveSite(t)
	last := protocol.PermitKey("job", protocol.MaxPermits-1)
	s.set("ab", "job", "v", time.Hour)
	s.set("a", last, "w", time.Hour)
	s.wantLocks("a", "abc", "job*", last)
	s.deny('a', "SCAN")
	s.wantLocks("a", "abc", "job", last)
	s.wantParts(s.check(1, "a", "abc", "--json", "none*"), "cannot read the locks on the previous servers", `"complete":false`)
}

func TestPreviousAssumesTheWorstOfAFailedServer(t *testing.T) {
	t.Parallel()
	s := newMoveSite(t)
	for _, letters := range []string{"ab", "ac", "bc"} {
		s.set(letters, letters, "v", time.Hour)
	}
	s.servers['c'].RequireAuth("Secret")
	s.wantLocks("abc", "a", "*", "bc")
	s.wantLocks("a", "abc", "*", "ac")
	s.wantParts(s.check(0, "abc", "a", "ab"), "warning  cannot read a previous server")
	s.wantParts(s.check(1, "c", "a", "none"), "error    cannot read the locks on the previous servers")
	s.deny('b', "PTTL")
	s.wantParts(s.check(1, "b", "a", "bc"), "+pttl")
}

func TestPreviousFollowsALockThatChangesHands(t *testing.T) {
	for name, test := range map[string]struct {
		value func(reads int64) string
		want  []string
	}{
		"endlessly":            {func(reads int64) string { return fmt.Sprint(reads) }, nil},
		"to a covered holder":  {func(int64) string { return "middle" }, nil},
		"to an exposed holder": {func(int64) string { return "old/retained" }, []string{"job"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newMoveSite(t)
			s.set("a", "job", "old", time.Hour)
			s.set("b", "job", "middle", time.Hour)
			var reads atomic.Int64
			s.servers['b'].Server().SetPreHook(func(_ *miniserver.Peer, command string, args ...string) bool {
				if command == "STRLEN" && args[0] == "job" {
					s.set("a", "job", test.value(reads.Add(1)), time.Hour)
				}
				return false
			})
			s.wantLocks("a", "b", "job*", test.want...)
		})
	}
}

func TestPreviousUsesTheSettingsOfTheServers(t *testing.T) {
	s := newMoveSite(t)
	s.servers['a'].RequireUserAuth("locks", "Secret1")
	s.servers['b'].RequireAuth("Secret2")
	s.servers['b'].Select(2)
	s.set("b", "job", "v", time.Hour)
	t.Setenv("REDLATCH_REDIS", "redis://locks:Secret1@"+s.list("a")+","+s.list("c"))
	outputOf(t, 0, "check", "--previous", s.list("a"), "job")
	s.wantParts(outputOf(t, 1, "check", "--previous", "redis://"+s.list("a")+"/2", "job"), "another database")
	t.Setenv("REDLATCH_PASSWORD", "Secret2")
	s.wantParts(outputOf(t, 1, "check", "--previous", "redis://"+s.list("b")+"/2", "job"), `the lock "job" is held`)
	s.wantParts(outputOf(t, 1, "check", "--previous", "redis://other@"+s.list("a"), "job"), "correct the user name in --previous")
}

func TestPreviousRejectsBadInput(t *testing.T) {
	s := newMoveSite(t)
	for _, test := range []struct {
		want string
		args []string
	}{
		{"without a name", nil},
		{"without a name", []string{"job", ""}},
		{`use "app:*"`, []string{"app:*:job"}},
		{"--previous is empty", []string{"--previous=", "job"}},
		{"is listed twice", []string{"--previous", s.list("cc"), "job"}},
		{"--previous: passwords on the command line", []string{"--previous", "redis://:Secret@" + s.list("c"), "job"}},
	} {
		s.wantParts(s.check(statusUsage, "a", "ab", test.args...), test.want)
	}
	s.wantParts(s.check(statusUsage, "cab", "abc", "job"), "--previous names the same servers as --redis")
	if got := s.servers['a'].TotalConnectionCount(); got != 0 {
		t.Errorf("got %d connections, want none", got)
	}
}

// A wrong or forgotten name hides no lock of redlatch. Other data counts only if it is named.
func TestPreviousJudgesEachSignedKey(t *testing.T) {
	values := owner.NewSource("web")
	for kind, store := range map[string]func(moveSite){
		"held":     func(s moveSite) { s.set("a", "job", values.Next(), time.Hour) },
		"retained": func(s moveSite) { s.set("a", "job", values.Retained("", 0), time.Hour) },
		"readers":  func(s moveSite) { setReaders(s.servers['a'], "web/8") },
	} {
		t.Run(kind, func(t *testing.T) {
			s := newMoveSite(t)
			s.set("a", "session:Secret", valueOf("web/7"), time.Hour)
			s.set("abc", "moved", values.Next(), time.Hour)
			s.check(0, "a", "abc", "jbo")
			store(s)
			s.wantParts(s.check(1, "a", "abc", "jbo"), `the lock "job" is held`)
			s.deny('a', "SCAN")
			s.wantParts(s.check(0, "a", "abc", "jbo"), "forgotten name can go unnoticed")
		})
	}
}

// A user with the right to team:app:* cannot search all keys, but can search those.
func TestPreviousWithTheRightToAPrefix(t *testing.T) {
	s := newMoveSite(t)
	s.set("a", "team:app:job", owner.NewSource("web").Retained("", 0), time.Hour)
	s.servers['a'].Server().SetPreHook(func(peer *miniserver.Peer, _ string, args ...string) bool {
		denied := slices.Contains(args, "redlatch-sample") || slices.Contains(args, "team:redlatch-sample")
		if denied {
			peer.WriteError("NOPERM this user has no permissions to access one of the keys")
		}
		return denied
	})
	s.wantParts(s.check(1, "a", "abc", "team:app:jbo"), `the lock "team:app:job" is held`, "cannot search all keys")
}

func TestBreakNamesTheServersOfASoleHolder(t *testing.T) {
	s := newMoveSite(t)
	s.set("a", "leader", valueOf("web/7"), time.Hour)
	setReaders(s.servers['a'], "web/8")
	before := s.servers['a'].Dump()
	for _, stage := range []string{" --redis " + s.list("ab"), " --from " + s.list("a") + " --to " + s.list("abc")} {
		run := func(status int, args string) string { return outputOf(t, status, strings.Fields(args+stage)...) }
		s.wantParts(run(0, "status leader job"), "leader: held by web, process 7", "job: held by 1 reader", "reader: web, process 8")
		s.wantParts(run(0, "list *"), "web, process 7", "1 reader")
		for _, args := range []string{"leader", "--yes leader", "--yes --now leader", "--yes --now --json job"} {
			s.wantParts(run(1, "break "+args), "only on "+s.list("a")+": run redlatch break with no other server in --redis")
		}
	}
	if got := s.servers['a'].Dump(); got != before {
		t.Errorf("got the keys\n%s\nwant\n%s", got, before)
	}
	s.wantParts(outputOf(t, 0, "break", "--yes", "--now", "--redis", s.list("a"), "leader"), "leader was released")
}

func TestBreakDoesNotOfferANameAsAnAddress(t *testing.T) {
	s := newMoveSite(t)
	s.servers['a'].Select(6)
	s.set("a", "job", "v", time.Hour)
	address := "redis://" + s.list("a") + "/6"
	got := outputOf(t, 1, "break", "--yes", "--now", "--redis", address+","+s.list("b"), "job")
	s.wantParts(got, "only on "+s.list("a")+"/6:", "write each address as you did")
	s.wantParts(outputOf(t, 0, "break", "--yes", "--now", "--redis", address, "job"), "job was released")
}

func TestStatusAndBreakOutlastACandidatesAttempt(t *testing.T) {
	for command, status := range map[string]int{"status": 0, "break": 1} {
		s := newMoveSite(t)
		s.set("a", "leader", valueOf("web/7"), time.Hour)
		s.set("b", "leader", valueOf("candidate/8"), time.Hour)
		var reads atomic.Int64
		s.servers['b'].Server().SetPreHook(func(peer *miniserver.Peer, command string, args ...string) bool {
			released := command == "GET" && args[0] == "leader" && reads.Add(1) > 2
			if released {
				peer.WriteNull()
			}
			return released
		})
		s.wantParts(outputOf(t, status, command, "--redis", s.list("ab"), "leader"), "leader: held by web, process 7")
	}
}
