package locking

import (
	"errors"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch/integration/internal/admin"
	"github.com/redlatch/redlatch/integration/internal/app"
	"github.com/redlatch/redlatch/integration/internal/suite"
	"github.com/redlatch/redlatch/integration/servers"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/redigo"
)

const fenceKey = "lock:redlatch:{lock}:fence"

// Fencing tokens and the restart guard store their data in one key each. If one of these keys contains unexpected data,
// Acquire returns an error that describes the problem. Extend still extends the lock. If the unexpected data is in the
// key of the token counter, the answer to Extend contains no fencing token.
func TestUnexpectedDataInFenceAndGuardKeys(t *testing.T) {
	suite.OnEachImage(t, func(t *testing.T, g *servers.Group) {
		s := g.Nodes(t, 1)[0]
		suite.Must(t, app.AwaitVote(t, s, "before", time.Second))
		node := app.Pools(t, []*servers.Server{s})[0]
		for _, key := range []string{fenceKey, admin.GuardKey} {
			for what, set := range map[string][]any{
				"WRONGTYPE": {"RPUSH", key, "v"},
				"BAD":       {"SET", key, "garbage"},
			} {
				for _, wait := range []bool{false, true} {
					admin.Do(t, s, "DEL", "lock", key)
					admin.Do(t, s, set[0].(string), set[1:]...)
					req := app.FencedAndGuarded
					req.Wait = wait
					a, err := node.Ask(suite.Context(t), req)
					var refusal *pool.ServerError
					if !errors.As(err, &refusal) || !strings.Contains(err.Error(), what) || a != (protocol.Answer{}) {
						t.Errorf("%q, waiting %v: got %+v, %v, want an error that contains %s", set, wait, a, err, what)
					}
					if exists, err := redis.Bool(s.Do("EXISTS", "lock")); exists || err != nil {
						t.Errorf("%q, waiting %v: Acquire has set the key, %v", set, wait, err)
					}
				}
				admin.Do(t, s, "SET", "lock", "v", "PX", 1000_000)
				extend := app.FencedAndGuarded
				extend.Op, extend.Fence = protocol.Extend, 7
				if a, err := node.Ask(suite.Context(t), extend); err != nil || a.State != protocol.Yes || key == fenceKey && a.Fence != 0 {
					t.Errorf("%q: Extend: got %+v, %v, want yes, and no token if the counter is unusable", set, a, err)
				}
				if ttl := admin.TimeToLive(t, s, "lock"); ttl > 900*time.Second {
					t.Errorf("%q: got time to live %v after Extend, want a minute", set, ttl)
				}
				admin.Do(t, s, "DEL", "lock", key)
			}
		}
	})
}

// Fencing tokens and the restart guard need additional permissions. If a user lacks one of these permissions, Acquire
// returns an error that names the forbidden command or key. Without fencing tokens and the restart guard, Acquire
// succeeds. Fencing tokens do not need the command INFO.
func TestFenceAndGuardForbidden(t *testing.T) {
	suite.OnEachImage(t, func(t *testing.T, g *servers.Group) {
		s := g.Nodes(t, 1)[0]
		suite.Must(t, app.AwaitVote(t, s, "before", time.Second))
		ask := func(req protocol.Request, rules ...any) error {
			t.Helper()
			admin.Do(t, s, "DEL", "lock")
			admin.Do(t, s, "ACL", append([]any{"SETUSER", "app", "reset", "on", ">secret", "+@all"}, rules...)...)
			p := app.Closing(t, &redis.Pool{Dial: func() (redis.Conn, error) {
				return redis.Dial("tcp", s.Addr(), redis.DialUsername("app"), redis.DialPassword("secret"))
			}})
			a, err := redigo.NewPool(p).Ask(suite.Context(t), req)
			if err == nil && (a.State != protocol.Yes || (a.Fence > 0) != req.Fenced || a.Guarded != (req.Guard > 0)) {
				t.Errorf("%v: got %+v, want yes, with the token and the guard of the request", rules, a)
			}
			if exists, _ := redis.Bool(s.Do("EXISTS", "lock")); exists != (err == nil) {
				t.Errorf("%v: got the error %v, but the key exists: %v", rules, err, exists)
			}
			return err
		}
		fenced, guarded, plain := app.FencedAndGuarded, app.FencedAndGuarded, app.FencedAndGuarded
		fenced.Guard, guarded.Fenced, plain.Guard, plain.Fenced = 0, false, 0, false
		for _, wait := range []bool{false, true} {
			fencedAndGuarded, fenced, guarded, plain := app.FencedAndGuarded, fenced, guarded, plain
			fencedAndGuarded.Wait, fenced.Wait, guarded.Wait, plain.Wait = wait, wait, wait, wait
			for _, test := range []struct {
				req   protocol.Request
				rules []any
				want  string // a part of the error's text; "" if Acquire succeeds
			}{
				{fencedAndGuarded, []any{"~*"}, ""},
				{fencedAndGuarded, []any{"~lock", "~" + fenceKey, "~" + admin.GuardKey}, ""}, // the wait queue is optional
				{fencedAndGuarded, []any{"~lock", "~" + admin.GuardKey}, fenceKey},
				{fencedAndGuarded, []any{"~lock", "~" + fenceKey}, admin.GuardKey},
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
	suite.OnEachImage(t, func(t *testing.T, g *servers.Group) {
		s := g.Nodes(t, 1)[0]
		info, err := s.Info("replication")
		suite.Must(t, err)
		admin.Do(t, s, "SET", fenceKey, "5 "+info["master_replid"])
		clock, err := redis.Int64s(s.Do("TIME"))
		suite.Must(t, err)
		req := app.FencedAndGuarded
		req.Guard = 0
		a, err := app.Pools(t, []*servers.Server{s})[0].Ask(suite.Context(t), req)
		if want := uint64(clock[0]) * 1_000_000; err != nil || a.Fence <= want {
			t.Errorf("got the token %d, %v, want more than %d", a.Fence, err, want)
		}
		admin.Do(t, s, "DEL", "lock", fenceKey)
	})
}

// A server whose memory is full rejects new locks. It still extends and releases existing locks, even if its fencing
// token counter has been deleted. The test uses locks with and without a fencing token.
func TestFullServerKeepsLocks(t *testing.T) {
	suite.OnImages(t, suite.OldestAndNewest, func(t *testing.T, g *servers.Group) {
		s := g.Spare(t, 1)[0]
		node := app.Pools(t, []*servers.Server{s})[0]
		ask := func(op protocol.Op, fence uint64) (protocol.Answer, error) {
			return node.Ask(suite.Context(t), protocol.Request{Op: op, Name: "lock", Value: "v", Expiry: time.Minute, Timeout: suite.Timeout, Fence: fence})
		}
		want := func(what string, op protocol.Op, fence uint64) {
			t.Helper()
			if a, err := ask(op, fence); err != nil || a.State != protocol.Yes {
				t.Errorf("%s, with the token %d: %v: got %v, %v, want yes", what, fence, op, a.State, err)
			}
		}
		high := uint64(time.Now().Add(time.Hour).UnixMicro())
		for _, fence := range []uint64{0, high} {
			want("before", protocol.Acquire, fence)
			admin.Do(t, s, "CONFIG", "SET", "maxmemory", "1")
			want("full", protocol.Extend, fence)
			admin.Do(t, s, "DEL", fenceKey)
			want("full, without a counter", protocol.Extend, fence)
			if next, err := redis.String(s.Do("GET", fenceKey)); fence > 0 && !strings.HasPrefix(next, strconv.FormatUint(fence, 10)) {
				t.Errorf("the counter is %q, %v, want the token %d", next, err, fence)
			}
			want("full", protocol.Release, fence)
			if a, err := ask(protocol.Acquire, fence); err == nil {
				t.Errorf("a full server has granted a lock: %v", a.State)
			}
			admin.Do(t, s, "CONFIG", "SET", "maxmemory", "0")
		}
	})
}
