package checkup_test

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/check"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/protocol/protocoltest"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/memory"
)

// A server is an in-memory node that reports its version, role and settings like a real server.
type server struct {
	*memory.Node
	facts  check.Inspection
	refuse func(protocol.Request) error // returns an error if the server rejects the request; may be nil
}

// goodServer returns a server that causes no findings.
func goodServer(id string) *server {
	return &server{Node: memory.New(), facts: check.Inspection{
		Server: "valkey", Version: "9.1.2", Mode: "standalone", Role: "master", RunID: "run-of-" + id, History: "history-of-" + id,
		Uptime: 26 * time.Hour, Persistence: check.Persistence{Log: "yes", Fsync: "always", Snapshots: "no"},
		Memory: check.Memory{Used: 1_500_000, Max: 0, Policy: "noeviction"}, RoundTrip: 420 * time.Microsecond,
		Clock: &check.Clock{Offset: 150 * time.Microsecond, Error: 210 * time.Microsecond},
	}}
}

func (s *server) Inspect(context.Context, time.Duration) (check.Inspection, error) {
	return s.facts, nil
}

func (s *server) Ask(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
	if err := s.refuses(req); err != nil {
		return protocol.Answer{}, err
	}
	return s.Node.Ask(ctx, req)
}

func (s *server) DryRun(ctx context.Context, req protocol.Request) error {
	return cmp.Or(s.refuses(req), s.Node.DryRun(ctx, req))
}

func (s *server) Guard(ctx context.Context, timeout time.Duration, name string, d time.Duration) error {
	return cmp.Or(s.refuses(protocol.Request{Name: name, Guard: max(d, 1)}), s.Node.Guard(ctx, timeout, name, d))
}

func (s *server) refuses(req protocol.Request) error {
	if s.refuse == nil {
		return nil
	}
	return s.refuse(req)
}

func TestFindings(t *testing.T) {
	denied := &pool.ServerError{Message: "NOPERM no"}
	tests := []struct {
		name    string
		do      func(s []*server)
		options []redlatch.Option
		want    string // the expected finding's severity, then part of its text; empty if none is expected
	}{
		{name: "good servers", do: func([]*server) {}},
		{"one server twice", func(s []*server) { s[2].facts.RunID = s[0].facts.RunID }, nil, "error same server as #0"},
		{"a replica of another", func(s []*server) { s[1].facts.Role, s[1].facts.History = "replica", s[0].facts.History }, nil, "error a master and its replica"},
		{"a replica", func(s []*server) { s[1].facts.Role = "replica" }, nil, "error this server is a replica"},
		{"has a replica", func(s []*server) { s[1].facts.Replicas = 1 }, nil, "warning 1 replica:"},
		{"has replicas, guarded", func(s []*server) { s[1].facts.Replicas = 2 }, []redlatch.Option{redlatch.WithExpiry(30 * time.Second), redlatch.WithRestartGuard(time.Minute)}, "note 2 replicas:"},
		{"cluster", func(s []*server) { s[0].facts.Mode = "cluster" }, nil, "warning Redis Cluster"},
		{"evicts", func(s []*server) { s[0].facts.Memory.Max, s[0].facts.Memory.Policy = 1e9, "allkeys-lru" }, nil, "warning maxmemory-policy allkeys-lru, the server may evict locks"},
		{"evicts keys that expire", func(s []*server) { s[0].facts.Memory.Max, s[0].facts.Memory.Policy = 1e9, "volatile-ttl" }, nil, "warning maxmemory-policy volatile-ttl, the server may evict locks"},
		{"would evict", func(s []*server) { s[0].facts.Memory.Policy = "allkeys-lru" }, nil, "note would evict locks (maxmemory-policy allkeys-lru) if it had a maxmemory"},
		{"almost full", func(s []*server) { s[0].facts.Memory.Used, s[0].facts.Memory.Max = 95, 100 }, nil, "warning almost full"},
		{"no persistence", func(s []*server) { s[0].facts.Persistence = check.Persistence{Log: "no", Snapshots: "no"} }, nil, "note stores nothing on disk"},
		{"no persistence, guarded", func(s []*server) { s[0].facts.Persistence = check.Persistence{Log: "no", Snapshots: "no"} }, []redlatch.Option{redlatch.WithRestartGuard(time.Minute)}, "note stores nothing on disk"},
		{"snapshots", func(s []*server) { s[0].facts.Persistence = check.Persistence{Log: "no", Snapshots: "60 1"} }, nil, "note snapshots and no log"},
		{"unknown snapshots", func(s []*server) { s[0].facts.Persistence = check.Persistence{Log: "no"} }, nil, "note cannot read whether it saves snapshots"},
		{"unknown replicas", func(s []*server) { s[0].facts.Replicas = -1 }, nil, "note does not report its replicas"},
		{"unknown policy", func(s []*server) { s[0].facts.Memory = check.Memory{Used: 95, Max: 100} }, nil, "warning does not report maxmemory-policy"},
		{"unknown limit", func(s []*server) { s[0].facts.Memory = check.Memory{Max: -1, Policy: "volatile-lru"} }, nil, "warning may evict locks"},
		{"untested guard", func(s []*server) {
			s[0].facts.Persistence.Fsync, s[0].refuse = "everysec", refuses(refusal("OOM no"), acquires(""))
		}, []redlatch.Option{redlatch.WithRestartGuard(time.Minute)}, "warning it is not known whether the restart guard works"},
		{"two replicas of one master", func(s []*server) {
			s[0].facts.Role, s[1].facts.Role, s[1].facts.History = "replica", "replica", s[0].facts.History
		}, nil, "error replicas of one master"},
		{"Redis 5", func(s []*server) { s[0].facts.Server, s[0].facts.Version = "redis", "5.0.14" }, nil, "warning redis 5.0.14: upgrade to version 6.0"},
		{"Redis 6", func(s []*server) { s[0].facts.Server, s[0].facts.Version = "redis", "6.0.0" }, nil, ""},
		{"Redis 6 with replicas", func(s []*server) {
			s[0].facts.Server, s[0].facts.Version, s[0].facts.Replicas = "redis", "6.2.16", 2
		}, nil, "warning scripts can ignore min-replicas-to-write"},
		{"Valkey 8.0", func(s []*server) { s[0].facts.Version = "8.0.9" }, nil, "warning upgrade to version 8.1"},
		{"Valkey 10", func(s []*server) { s[0].facts.Version = "10.0.0" }, nil, ""},
		{"unreadable version", func(s []*server) { s[0].facts.Version = "unstable" }, nil, ""},
		{"lazy log", func(s []*server) { s[0].facts.Persistence.Fsync = "everysec" }, nil, "warning appendfsync everysec"},
		{"unknown fsync", func(s []*server) { s[0].facts.Persistence.Fsync = "" }, nil, "note does not report appendfsync"},
		{"unknown persistence", func(s []*server) { s[0].facts.Persistence = check.Persistence{} }, nil, "note does not report its persistence"},
		{"clock ahead", func(s []*server) {
			for i := range s {
				s[i].facts.Clock.Offset = 3 * time.Second
			}
		}, nil, "note clock is 3s ahead of the clock of this machine"},
		{"clocks apart", func(s []*server) { s[2].facts.Clock.Offset = -5 * time.Second }, nil, "note fencing tokens may go backwards"},
		{"clocks apart, with fences", func(s []*server) { s[2].facts.Clock.Offset = -5 * time.Second }, []redlatch.Option{redlatch.WithFence()}, "warning fencing tokens may go backwards"},
		{"clock not known", func(s []*server) { s[0].facts.Clock = nil }, nil, ""},
		{"nothing known", func(s []*server) { s[0].facts = check.Inspection{Memory: check.Memory{Used: -1, Max: -1}} }, nil, "note cannot read the server's INFO"},
		{"no wait queue", func(s []*server) { s[0].refuse = refuses(denied, func(r protocol.Request) bool { return r.Wait }) }, nil, "note keeps no wait queue for locks: NOPERM"},
		{"no fences", func(s []*server) { s[0].refuse = refuses(denied, func(r protocol.Request) bool { return r.Fenced }) }, nil, "note issues no fencing tokens for locks: NOPERM"},
		{"no fences on a minority", func(s []*server) { s[0].refuse = refuses(denied, func(r protocol.Request) bool { return r.Fenced }) }, []redlatch.Option{redlatch.WithFence()}, "warning issues no fencing tokens for locks: NOPERM"},
		{"no fences on a majority", func(s []*server) {
			s[0].refuse = refuses(denied, func(r protocol.Request) bool { return r.Fenced })
			s[1].refuse = s[0].refuse
		}, []redlatch.Option{redlatch.WithFence()}, "error issues no fencing tokens for locks: NOPERM"},
		{"no guard", func(s []*server) { s[0].refuse = refuses(denied, func(r protocol.Request) bool { return r.Guard > 0 }) }, nil, "note restart guard does not work: NOPERM"},
		{"no guard for a lock that uses it", func(s []*server) { s[0].refuse = refuses(denied, func(r protocol.Request) bool { return r.Guard > 0 }) }, []redlatch.Option{redlatch.WithRestartGuard(time.Minute)}, "warning restart guard does not work: NOPERM"},
		{"quarantine", func(s []*server) { s[0].Node.Clear() }, []redlatch.Option{redlatch.WithRestartGuard(time.Minute)}, "warning grants no locks yet"},
		{"quarantine of two", func(s []*server) { s[0].Node.Clear(); s[1].Node.Clear() }, []redlatch.Option{redlatch.WithRestartGuard(time.Minute)}, "error grants no locks yet"},
		{"down", func(s []*server) {
			s[0].refuse = refuses(errors.New("connection refused"), func(protocol.Request) bool { return true })
		}, nil, "warning does not answer: connection refused"},
		{"down, two", func(s []*server) {
			s[0].refuse = refuses(errors.New("connection refused"), func(protocol.Request) bool { return true })
			s[1].refuse = s[0].refuse
		}, nil, "error does not answer: connection refused"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := []*server{goodServer("a"), goodServer("b"), goodServer("c")}
				test.do(s)
				r := redlatch.New(s[0], s[1], s[2]).With(test.options...).Check(t.Context())
				severity, words, _ := strings.Cut(test.want, " ")
				found := test.want == "" && len(r.Findings) == 0
				for _, f := range r.Findings {
					found = found || test.want != "" && string(f.Severity) == severity && strings.Contains(f.Text, words)
				}
				if !found || (r.Err() != nil) != (severity == "error") {
					t.Errorf("want a finding of severity %q with the text %q, got\n%v", severity, words, r)
				}
				for i := range s {
					if keys := s[i].Keys(); len(keys) != 0 && s[i].refuse == nil {
						t.Errorf("node #%d: got keys %v, want none", i, keys)
					}
				}
			})
		})
	}
}

// findings returns the findings as the report prints them: "error #0: …".
func findings(r check.Report) []string {
	var all []string
	for line := range strings.Lines(r.String()) {
		severity, text, _ := strings.Cut(line, " ")
		if slices.Contains([]check.Severity{check.SeverityError, check.SeverityWarning, check.SeverityNote}, check.Severity(severity)) {
			all = append(all, severity+" "+strings.TrimSpace(text))
		}
	}
	return all
}

func refusal(message string) error { return &pool.ServerError{Message: message} }

// acquires returns a filter for Acquire requests whose lock name contains the given text.
func acquires(text string) func(protocol.Request) bool {
	return func(r protocol.Request) bool { return r.Op == protocol.Acquire && strings.Contains(r.Name, text) }
}

// refuses returns a function for server.refuse that rejects the selected requests with err.
func refuses(err error, selected func(protocol.Request) bool) func(protocol.Request) error {
	return func(req protocol.Request) error {
		if selected(req) {
			return err
		}
		return nil
	}
}

// The check decides separately for each lock whether enough servers can grant it. A failure that no retry can fix is
// reported with SeverityError, even if it affects only one server.
func TestLocks(t *testing.T) {
	noPerm, oom, moved := refusal("NOPERM no"), refusal("OOM no"), refusal("MOVED 1 b:1")
	tests := []struct {
		name       string
		locks      []string
		do         func(s []*server)
		want       []string // the beginnings of the findings
		conclusion string
	}{
		{"all are allowed", []string{"a", "b*"}, func([]*server) {}, nil, "3 of 3 servers can vote"},
		{"no permission for one lock on one server", []string{"a", "b"}, func(s []*server) { s[1].refuse = refuses(noPerm, acquires("a")) },
			[]string{`error #1: clients cannot use the lock "a": NOPERM no; give the user the permissions`}, "Clients can acquire locks, but see the errors: 2 of 3 servers can vote"},
		{"no permission for different locks on two servers", []string{"a", "b"}, func(s []*server) {
			s[0].refuse, s[1].refuse = refuses(noPerm, acquires("a")), refuses(noPerm, acquires("b"))
		}, []string{`error #0: clients cannot use the lock "a"`, `error #1: clients cannot use the lock "b"`}, "2 of 3 servers can vote"},
		{"no permission for one lock on two servers", []string{"a", "b"}, func(s []*server) {
			s[0].refuse = refuses(noPerm, acquires("b"))
			s[1].refuse = s[0].refuse
		}, []string{`error #0 #1: clients cannot use the lock "b"`}, `Clients cannot acquire the lock "b": 1 of 3 servers can vote`},
		{"no permission for a prefix", []string{"b*"}, func(s []*server) { s[0].refuse = refuses(noPerm, acquires("b")) },
			[]string{`error #0: clients cannot use locks named "b*"`}, "2 of 3"},
		{"one server is full", []string{"a"}, func(s []*server) { s[0].refuse = refuses(oom, acquires("")) },
			[]string{`warning #0: clients cannot use the lock "a": OOM no; raise maxmemory`}, "2 of 3"},
		{"two servers are full", []string{"a"}, func(s []*server) {
			s[0].refuse = refuses(oom, acquires(""))
			s[1].refuse = s[0].refuse
		}, []string{`error #0 #1: clients cannot use the lock "a": OOM no`}, "1 of 3"},
		{"some names are not allowed, and none is asked about", nil, func(s []*server) {
			for i := range s {
				s[i].refuse = refuses(noPerm, acquires(""))
			}
		}, []string{"warning #0 #1 #2: it is not known whether clients can use locks: this user may not use every name (NOPERM no); name the locks"}, "It is not known whether clients can acquire locks"},
		{"the same on one server", nil, func(s []*server) { s[0].refuse = refuses(noPerm, acquires("")) },
			[]string{"warning #0: it is not known"}, "2 of 3"},
		{"full, and no lock is asked about", nil, func(s []*server) { s[0].refuse = refuses(oom, acquires("")) },
			[]string{"warning #0: clients cannot use locks: OOM no"}, "2 of 3"},
		{"one server of a cluster, by a prefix", []string{"a*"}, func(s []*server) {
			s[0].facts.Mode, s[0].refuse = "", refuses(moved, acquires("{c}"))
		}, []string{`error #0: clients cannot use locks named "a*": MOVED 1 b:1; this client knows only one server of a Redis Cluster: use a cluster client`}, "2 of 3"},
		{"one server of a cluster, without names", nil, func(s []*server) {
			s[0].facts.Mode, s[0].refuse = "cluster", refuses(moved, acquires("{c}"))
		}, []string{"error #0: clients cannot use locks: MOVED", "warning #0: this is a Redis Cluster", "note if a rare"}, "2 of 3"},
		{"the server of a cluster that has the lock", []string{"a"}, func(s []*server) {
			s[0].facts.Mode, s[0].refuse = "", refuses(moved, acquires("{c}"))
		}, []string{`warning #0: clients can use the lock "a" only until the Redis Cluster moves it to another server; this client knows`}, "3 of 3"},
		{"permission for one lock of a cluster", []string{"a"}, func(s []*server) {
			s[0].facts.Mode, s[0].refuse = "", refuses(noPerm, acquires("{"))
		}, nil, "3 of 3"},
		{"a name of a helper key", []string{"a:redlatch:{a}:queue"}, func([]*server) {},
			[]string{`error #0 #1 #2: clients cannot use the lock "a:redlatch:{a}:queue": this name is reserved`}, `Clients cannot acquire the lock "a:redlatch`},
		{"a name without helper keys", []string{"a}b"}, func([]*server) {},
			[]string{`note #0 #1 #2: the server keeps no wait queue for the lock "a}b": the name is empty`, `note #0 #1 #2: the server issues no fencing tokens for the lock "a}b"`}, "3 of 3"},
		{"a wrong password", nil, func(s []*server) {
			s[0].refuse = refuses(protocol.NotSent(refusal("WRONGPASS no password")), func(protocol.Request) bool { return true })
		}, []string{"error #0: the server refuses this client: WRONGPASS no password; correct"}, "2 of 3"},
		{"no password", nil, func(s []*server) {
			s[0].refuse = refuses(refusal("NOAUTH no"), func(protocol.Request) bool { return true })
		}, []string{"error #0: the server refuses this client: NOAUTH no; this server requires a password"}, "2 of 3"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := []*server{goodServer("a"), goodServer("b"), goodServer("c")}
				test.do(s)
				r := redlatch.New(s[0], s[1], s[2]).Check(t.Context(), test.locks...)
				if !slices.EqualFunc(findings(r), test.want, strings.HasPrefix) || !strings.Contains(r.Conclusion, test.conclusion) {
					t.Errorf("want the findings %q and the conclusion %q, got\n%v", test.want, test.conclusion, r)
				}
			})
		})
	}
}

// If a client is connected to only one server of a Redis Cluster, the check always reports that. It does not matter
// which server it is, or how many servers the cluster has.
func TestEachServerOfClusterIsNoticed(t *testing.T) {
	for _, names := range [][]string{nil, {"app:*"}, {"customer:{*"}} {
		for servers := 2; servers < 20; servers++ {
			for i := range servers {
				s := goodServer("a")
				s.facts.Mode = "cluster"
				s.refuse = refuses(refusal("MOVED 1 b:1"), func(r protocol.Request) bool {
					return r.Op == protocol.Acquire && slot(r.Name)*servers/16384 != i
				})
				if err := redlatch.New(s).Check(t.Context(), names...).Err(); err == nil || !strings.Contains(err.Error(), "use a cluster client") {
					t.Fatalf("%q on server %d of %d: got %v, want an error with a remedy", names, i, servers, err)
				}
			}
		}
	}
}

// slot returns the slot of a key in a Redis Cluster: the CRC16 of its hash tag.
func slot(key string) int {
	if _, after, found := strings.Cut(key, "{"); found {
		if tag, _, found := strings.Cut(after, "}"); found && tag != "" {
			key = tag
		}
	}
	crc := uint16(0)
	for _, b := range []byte(key) {
		crc ^= uint16(b) << 8
		for range 8 {
			carry := crc >> 15
			crc = crc<<1 ^ carry*0x1021
		}
	}
	return int(crc) % 16384
}

// A server that WithRestartGuard currently blocks must not count toward the quorum of clients that use this option.
func TestConclusionCountsServersThatMayVote(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := []*server{goodServer("a"), goodServer("b"), goodServer("c")}
		s[0].Clear()
		l := redlatch.New(s[0], s[1], s[2])
		for guard, want := range map[time.Duration]string{0: "3 of 3 servers can vote", time.Minute: "2 of 3 servers can vote"} {
			if r := l.With(redlatch.WithRestartGuard(guard)).Check(t.Context()); !strings.Contains(r.Conclusion, want) {
				t.Errorf("with a guard of %v: got %q, want %q", guard, r.Conclusion, want)
			}
		}
	})
}

const nodeTimeout = 400 * time.Millisecond // the default

// checkWithOneHung checks three nodes, one of which hangs, and returns the report and the duration of the check.
func checkWithOneHung(t *testing.T, wrap func(pool.Pool) *protocoltest.Faulty, limit time.Duration) (check.Report, time.Duration) {
	hung := wrap(memory.New())
	hung.Hang()
	defer hung.Resume()
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	start := time.Now()
	r := redlatch.New(goodServer("a"), hung, goodServer("c")).Check(ctx)
	return r, time.Since(start)
}

// A node that hangs delays the check by the node timeout, even if the driver ignores timeouts.
func TestCheckWithOneNodeHung(t *testing.T) {
	for name, wrap := range map[string]func(pool.Pool) *protocoltest.Faulty{"driver with timeouts": protocoltest.Wrap, "driver without": protocoltest.WrapUnbounded} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r, took := checkWithOneHung(t, wrap, time.Hour)
				if took != nodeTimeout {
					t.Errorf("the check took %v, want %v", took, nodeTimeout)
				}
				if r.Nodes[1].Error == "" || r.Nodes[0].Error != "" || r.Err() != nil || !strings.Contains(r.Conclusion, "2 of 3") {
					t.Errorf("want an error of server #1 alone, got\n%v", r)
				}
			})
		})
	}
}

func TestCheckEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if _, took := checkWithOneHung(t, protocoltest.Wrap, time.Millisecond); took != time.Millisecond {
			t.Errorf("the check took %v, want 1ms", took)
		}
	})
}

func TestCheckOfMisconfiguredLocker(t *testing.T) {
	for _, r := range []check.Report{
		redlatch.New().Check(context.Background()),
		redlatch.New(memory.New()).With(redlatch.WithExpiry(0)).Check(nil), //lint:ignore SA1012 a nil context is allowed
	} {
		if !errors.Is(r.Err(), redlatch.ErrConfig) || !strings.Contains(r.String(), "bad configuration") {
			t.Errorf("got %v, want the error of the configuration", r)
		}
	}
}

func TestReportAsText(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := []*server{goodServer("a"), goodServer("b"), goodServer("c")}
		s[1].facts.Clock.Offset = -3200 * time.Millisecond
		s[1].facts.Memory = check.Memory{Used: 1_500_000, Max: 100_000_000, Policy: "allkeys-lru"}
		s[0].facts.Persistence = check.Persistence{Log: "no", Snapshots: "no"}
		s[1].facts.Persistence = s[0].facts.Persistence
		s[2].refuse = refuses(errors.New("connection refused"), func(protocol.Request) bool { return true })
		for i, name := range []string{"aaaa", "bbbb", "cccc"} {
			s[i].Register(t.Context(), protocol.Registration{Name: name, Known: true})
		}
		for _, c := range []string{"majority(aaaa)", "joint(majority(aaaa),majority(aaaa,bbbb,cccc))", "what?"} {
			s[0].Register(t.Context(), protocol.Registration{Configuration: c, TTL: time.Minute})
		}
		got := redlatch.New(s[0], s[1], s[2]).Check(t.Context()).String()
		if got != reportText {
			t.Errorf("got\n%s\nwant\n%s", got, reportText)
		}
	})
}

const reportText = `configuration majority(#0,#1,#2)

server          #0                #1                               #2
answers         in 420µs          in 420µs                         no
version         valkey 9.1.2      valkey 9.1.2
role            master            master
up for          26h0m0s           26h0m0s
run id          run-of-a          run-of-b
name            aaaa              bbbb
log             no                no
snapshots       no                no
memory          1.5 MB, no limit  1.5 MB of 100.0 MB, allkeys-lru
replicas        0                 0
clock           +150µs ± 210µs    -3.2s ± 210µs
locks           yes               yes
wait queue      yes               yes
notifications   yes               yes
fencing tokens  yes               yes
restart guard   yes               yes
protection      default pause     default pause

name: the random name by which clients with several servers identify a server; "none" until such a client uses it
log:  whether the server writes each change to its append-only file (the settings appendonly and appendfsync)

clients use                               which is     registered on
joint(majority(#0),majority(#0,#1,cccc))  unknown      #0
majority(#0)                              conflicting  #0
"what?"                                   unknown      #0

error    clients use majority(#0), registered on #0, which conflicts with majority(#0,#1,#2): both can hold the same lock at the same time; other services in the same database count too, whatever their prefix; follow the steps in https://github.com/redlatch/redlatch/blob/main/docs/redlock.md
warning  #1: with maxmemory-policy allkeys-lru, the server may evict locks when its memory is full: set it to noeviction, and keep other data elsewhere; until then, use WithStartDelay(8s) or longer
warning  #2: the server does not answer: connection refused
warning  #2: the check cannot see clients that started while this server was down: verify which lists of servers are deployed
note     #0 #1: the server stores nothing on disk: a restart loses every lock; the default pause prevents a second holder, except for some calls of a new process: for those, use WithRestartGuard(8s) or longer
note     #1: the server's clock is 3.2s behind the clock of this machine: that does not affect when locks expire
note     #0: the server's clock is 3.2s ahead of that of #1: after a loss of data, fencing tokens may go backwards; synchronize the clocks
note     clients use joint(majority(#0),majority(#0,#1,cccc)), registered on #0, which might conflict with majority(#0,#1,#2): the check cannot recognize a server in that list if the server is down, new or recently emptied; make sure that those clients use the same servers, or follow the steps in https://github.com/redlatch/redlatch/blob/main/docs/redlock.md
note     this version cannot read the configuration "what?", registered on #0: check with the version that its clients use
note     if a rare second holder does no harm, locks need no further protection; the start delay suits leaders, cron jobs and migrations, and short locks can use the restart guard or fencing tokens: see https://github.com/redlatch/redlatch/blob/main/docs/operating.md#choosing-a-protection

Clients can acquire locks, but see the errors: 2 of 3 servers can vote; if one of them fails, clients cannot acquire locks.
`
