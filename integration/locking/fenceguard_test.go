package integration

import (
	"errors"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/redigo"
)

const (
	fenceKey = "lock:redlatch:{lock}:fence"
	guardKey = "{redlatch}:guard"
)

// fencedAndGuarded is a request to acquire a lock with a fencing token and the restart guard.
var fencedAndGuarded = pool.Request{Op: pool.Acquire, Name: "lock", Value: "v", Expiry: time.Minute, Timeout: testTimeout, Fenced: true, Guard: time.Millisecond}

// Fencing tokens and the restart guard store their data in one key each. If one of these keys contains unexpected data,
// Acquire returns an error that describes the problem. Extend still extends the lock. If the unexpected data is in the
// key of the token counter, the answer to Extend contains no fencing token.
func TestUnexpectedDataInFenceAndGuardKeys(t *testing.T) {
	onEachImage(t, func(t *testing.T, g *servers.Group) {
		s := g.Nodes(t, 1)[0]
		must(t, awaitVote(t, s, "before", time.Second))
		node := pools(t, []*servers.Server{s})[0]
		for _, key := range []string{fenceKey, guardKey} {
			for what, set := range map[string][]any{
				"WRONGTYPE": {"RPUSH", key, "v"},
				"BAD":       {"SET", key, "garbage"},
			} {
				for _, wait := range []bool{false, true} {
					do(t, s, "DEL", "lock", key)
					do(t, s, set[0].(string), set[1:]...)
					req := fencedAndGuarded
					req.Wait = wait
					a, err := node.Ask(testContext(t), req)
					var refusal *pool.ServerError
					if !errors.As(err, &refusal) || !strings.Contains(err.Error(), what) || a != (pool.Answer{}) {
						t.Errorf("%q, waiting %v: got %+v, %v, want an error that contains %s", set, wait, a, err, what)
					}
					if exists, err := redis.Bool(s.Do("EXISTS", "lock")); exists || err != nil {
						t.Errorf("%q, waiting %v: Acquire has set the key, %v", set, wait, err)
					}
				}
				do(t, s, "SET", "lock", "v", "PX", 1000_000)
				extend := fencedAndGuarded
				extend.Op, extend.Fence = pool.Extend, 7
				if a, err := node.Ask(testContext(t), extend); err != nil || a.State != pool.Yes || key == fenceKey && a.Fence != 0 {
					t.Errorf("%q: Extend: got %+v, %v, want yes, and no token if the counter is unusable", set, a, err)
				}
				if ttl := timeToLive(t, s, "lock"); ttl > 900*time.Second {
					t.Errorf("%q: got time to live %v after Extend, want a minute", set, ttl)
				}
				do(t, s, "DEL", "lock", key)
			}
		}
	})
}

// Fencing tokens and the restart guard need additional permissions. If a user lacks one of these permissions, Acquire
// returns an error that names the forbidden command or key. Without fencing tokens and the restart guard, Acquire
// succeeds. Fencing tokens do not need the command INFO.
func TestFenceAndGuardForbidden(t *testing.T) {
	onEachImage(t, func(t *testing.T, g *servers.Group) {
		s := g.Nodes(t, 1)[0]
		must(t, awaitVote(t, s, "before", time.Second))
		ask := func(req pool.Request, rules ...any) error {
			t.Helper()
			do(t, s, "DEL", "lock")
			do(t, s, "ACL", append([]any{"SETUSER", "app", "reset", "on", ">secret", "+@all"}, rules...)...)
			p := closing(t, &redis.Pool{Dial: func() (redis.Conn, error) {
				return redis.Dial("tcp", s.Addr(), redis.DialUsername("app"), redis.DialPassword("secret"))
			}})
			a, err := redigo.NewPool(p).Ask(testContext(t), req)
			if err == nil && (a.State != pool.Yes || (a.Fence > 0) != req.Fenced || a.Guarded != (req.Guard > 0)) {
				t.Errorf("%v: got %+v, want yes, with the token and the guard of the request", rules, a)
			}
			if exists, _ := redis.Bool(s.Do("EXISTS", "lock")); exists != (err == nil) {
				t.Errorf("%v: got the error %v, but the key exists: %v", rules, err, exists)
			}
			return err
		}
		fenced, guarded, plain := fencedAndGuarded, fencedAndGuarded, fencedAndGuarded
		fenced.Guard, guarded.Fenced, plain.Guard, plain.Fenced = 0, false, 0, false
		for _, wait := range []bool{false, true} {
			fencedAndGuarded, fenced, guarded, plain := fencedAndGuarded, fenced, guarded, plain
			fencedAndGuarded.Wait, fenced.Wait, guarded.Wait, plain.Wait = wait, wait, wait, wait
			for _, test := range []struct {
				req   pool.Request
				rules []any
				want  string // a part of the error's text; "" if Acquire succeeds
			}{
				{fencedAndGuarded, []any{"~*"}, ""},
				{fencedAndGuarded, []any{"~lock", "~" + fenceKey, "~" + guardKey}, ""}, // the wait queue is optional
				{fencedAndGuarded, []any{"~lock", "~" + guardKey}, fenceKey},
				{fencedAndGuarded, []any{"~lock", "~" + fenceKey}, guardKey},
				{guarded, []any{"~*", "-info"}, "INFO"},
				{guarded, []any{"~*", "-time"}, "TIME"},
				{fenced, []any{"~*", "-info"}, ""},
				{fenced, []any{"~*", "-info", "-time"}, "TIME"},
				{fenced, []any{"~lock"}, fenceKey},
				{plain, []any{"~lock", "-info", "-time"}, ""},
			} {
				if err := ask(test.req, test.rules...); (err == nil) != (test.want == "") || err != nil && !strings.Contains(err.Error(), test.want) {
					t.Errorf("waiting %v, with the rules %v: got the error %v, want one that contains %q", wait, test.rules, err, test.want)
				}
			}
		}
	})
}

// If a server misses some acquisitions of a lock, its fencing token counter falls behind those of the other servers.
// The next time this server grants the lock, it derives the next token from its clock instead of the old counter.
func TestTokensFollowTheClock(t *testing.T) {
	onEachImage(t, func(t *testing.T, g *servers.Group) {
		s := g.Nodes(t, 1)[0]
		info, err := s.Info("replication")
		must(t, err)
		do(t, s, "SET", fenceKey, "5 "+info["master_replid"])
		clock, err := redis.Int64s(s.Do("TIME"))
		must(t, err)
		req := fencedAndGuarded
		req.Guard = 0
		a, err := pools(t, []*servers.Server{s})[0].Ask(testContext(t), req)
		if want := uint64(clock[0]) * 1_000_000; err != nil || a.Fence <= want {
			t.Errorf("got the token %d, %v, want more than %d", a.Fence, err, want)
		}
		do(t, s, "DEL", "lock", fenceKey)
	})
}

// A server whose memory is full rejects new locks. It still extends and releases existing locks, even if its fencing
// token counter has been deleted. The test uses locks with and without a fencing token.
func TestFullServerKeepsLocks(t *testing.T) {
	onImages(t, oldestAndNewest, func(t *testing.T, g *servers.Group) {
		s := g.Spare(t, 1)[0]
		node := pools(t, []*servers.Server{s})[0]
		ask := func(op pool.Op, fence uint64) (pool.Answer, error) {
			return node.Ask(testContext(t), pool.Request{Op: op, Name: "lock", Value: "v", Expiry: time.Minute, Timeout: testTimeout, Fence: fence})
		}
		want := func(what string, op pool.Op, fence uint64) {
			t.Helper()
			if a, err := ask(op, fence); err != nil || a.State != pool.Yes {
				t.Errorf("%s, with the token %d: %v: got %v, %v, want yes", what, fence, op, a.State, err)
			}
		}
		high := uint64(time.Now().Add(time.Hour).UnixMicro())
		for _, fence := range []uint64{0, high} {
			want("before", pool.Acquire, fence)
			do(t, s, "CONFIG", "SET", "maxmemory", "1")
			want("full", pool.Extend, fence)
			do(t, s, "DEL", fenceKey)
			want("full, without a counter", pool.Extend, fence)
			if next, err := redis.String(s.Do("GET", fenceKey)); fence > 0 && !strings.HasPrefix(next, strconv.FormatUint(fence, 10)) {
				t.Errorf("the counter is %q, %v, want the token %d", next, err, fence)
			}
			want("full", pool.Release, fence)
			if a, err := ask(pool.Acquire, fence); err == nil {
				t.Errorf("a full server has granted a lock: %v", a.State)
			}
			do(t, s, "CONFIG", "SET", "maxmemory", "0")
		}
	})
}
