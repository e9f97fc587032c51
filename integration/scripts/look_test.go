package scripts

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
)

const (
	serverID      = "0a1b2c3d4e"
	replicationID = serverID + "555555555555555555555555555555"
	zeros         = "0000000000000000000000000000000000000000"
	runID         = "f00df00df00df00df00df00df00df00df00df00d"

	// These are values of protocol.Request.Look.
	listed   = "- 9999999999 " + serverID
	unlisted = "- 9999999999"
)

// identity contains the sections of INFO of a master that has been running for between 4.25 and 5.25 s.
var identity = map[string]string{
	"replication": "# Replication\r\nrole:master\r\nmaster_replid:" + replicationID +
		"\r\nmaster_replid2:" + zeros + "\r\nsecond_repl_offset:-1\r\n",
	"server": "# Server\r\nredis_version:7.4.0\r\nredis_mode:standalone\r\nrun_id:" + runID +
		"\r\nserver_time_usec:1700000000250999\r\nuptime_in_seconds:5\r\n",
	"persistence": "# Persistence\r\naof_enabled:0\r\naof_last_rewrite_time_sec:-1\r\n",
	"stats":       "# Stats\r\ntotal_net_repl_input_bytes:0\r\nevicted_keys:0\r\n",
}

// origin is what a client learns from identity.
var origin = protocol.Origin{Run: runID, Unfed: true, Age: 4250 * ms}

// withIdentity runs the test in Lua 5.1 and in Lua 5.4, on a server that tells who it is.
func withIdentity(t *testing.T, test func(w *world)) {
	for _, version := range []string{"5.1", "5.4"} {
		t.Run("Lua "+version, func(t *testing.T) {
			inVirtualTime(t, func(w *world) {
				if version == "5.4" {
					w.node = protocol.NewRedis(startLua54(w.T, w.node.Commander()))
				}
				for section, text := range identity {
					w.SetInfo(section, text)
				}
				test(w)
			})
		})
	}
}

// editInfo sets a section of INFO to that of identity, with one part replaced.
func (w *world) editInfo(section, old, replacement string) {
	w.SetInfo(section, strings.Replace(identity[section], old, replacement, 1))
}

func looking(look string, req protocol.Request) protocol.Request {
	req.Look = look
	return req
}

// tries returns the request that set.lua serves.
func tries(look, value string) protocol.Request {
	return looking(look, request(protocol.Acquire, value))
}

// wantsSeen is like wants, and compares the contents of the Origin.
func (w *world) wantsSeen(want protocol.Answer, req protocol.Request) {
	w.Helper()
	if got, err := w.node.Ask(w.Context(), req); !reflect.DeepEqual(got, want) || err != nil {
		w.Errorf("with the look %q: got %+v, %+v, %v, want %+v, %+v", req.Look, got, got.Origin, err, want, want.Origin)
	}
}

// wantsInfos checks how often the server has received INFO since the last call of TakeCommands.
func (w *world) wantsInfos(want int) {
	w.Helper()
	if got := strings.Count(fmt.Sprint(w.TakeCommands()), "INFO"); got != want {
		w.Errorf("got INFO %d times, want %d", got, want)
	}
}

// eachAcquire runs the test with a request for each script that contains look.lua. Each request acquires a free lock.
func eachAcquire(t *testing.T, test func(w *world, req protocol.Request)) {
	edit := func(req protocol.Request, f func(*protocol.Request)) protocol.Request {
		f(&req)
		return req
	}
	fencedWait := edit(waits("a", ""), func(req *protocol.Request) { req.Fenced = true })
	shortCounter := func(req *protocol.Request) { req.CounterTTL = time.Minute }
	all := map[string]protocol.Request{
		"set":                     request(protocol.Acquire, "a"),
		"acquire":                 edit(request(protocol.Acquire, "a"), func(req *protocol.Request) { req.Explain = true }),
		"wait":                    waits("a", ""),
		"claim":                   edit(waits("a", ""), func(req *protocol.Request) { req.OwnKey = true }),
		"vote+acquire":            fenced("a"),
		"vote+wait":               fencedWait,
		"counterttl+vote+acquire": edit(fenced("a"), shortCounter),
		"counterttl+vote+wait":    edit(fencedWait, shortCounter),
		"join+wait":               asReader(protocol.Acquire, "a"),
	}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		t.Run(name, func(t *testing.T) { withIdentity(t, func(w *world) { test(w, all[name]) }) })
	}
}

// withoutLook returns the answer to a request that does not look, and the keys that it leaves. It then deletes those keys.
func (w *world) withoutLook(req protocol.Request) (protocol.Answer, []string) {
	w.Helper()
	a, err := w.node.Ask(w.Context(), req)
	if err != nil || a.Server != "" {
		w.Fatalf("without a look: got %+v, %v, want an answer without a server", a, err)
	}
	keys := w.Keys()
	w.FlushAll()
	return a, keys
}

func TestListedServerRunsTheAcquire(t *testing.T) {
	eachAcquire(t, func(w *world, req protocol.Request) {
		want, keys := w.withoutLook(req)
		want.Server = serverID
		w.wantsSeen(want, looking(listed, req))
		w.wantsKeys(keys...)
	})
}

func TestAnyServerRunsTheAcquireAndDescribesItself(t *testing.T) {
	eachAcquire(t, func(w *world, req protocol.Request) {
		want, keys := w.withoutLook(req)
		want.Server, want.Origin = serverID, &origin
		w.wantsSeen(want, looking(protocol.AnyServer, req))
		w.wantsKeys(keys...)
	})
}

func TestUnlistedServerRunsNothing(t *testing.T) {
	eachAcquire(t, func(w *world, req protocol.Request) {
		for _, look := range []string{unlisted, "-"} {
			w.wantsSeen(protocol.Answer{Server: serverID, Origin: &origin}, looking(look, req))
			w.wantsKeys()
		}
	})
}

func TestLookAtAListedServerReadsOneSection(t *testing.T) {
	withIdentity(t, func(w *world) {
		w.wants(protocol.Answer{State: protocol.Yes, Server: serverID}, tries(listed, "a"))
		w.wantsInfos(1)
	})
}

func TestSetLeavesATakenLockAlone(t *testing.T) {
	withIdentity(t, func(w *world) {
		w.wants(protocol.Answer{State: protocol.Yes, Server: serverID}, tries(listed, "a"))
		time.Sleep(500 * ms)
		for _, value := range []string{"a", "b"} {
			w.wants(protocol.Answer{State: protocol.Other, Server: serverID}, tries(listed, value))
		}
		w.wantsKeys("k = a, 1s")
	})
}

func TestSetPassesARefusalOn(t *testing.T) {
	withIdentity(t, func(w *world) {
		const full = "OOM command not allowed when used memory > 'maxmemory'."
		w.Refuse("SET", full)
		w.wantsRefusal(full, tries(listed, "a"))
	})
}

func TestReplicaRepliesReadOnlyToALook(t *testing.T) {
	const readOnly = "READONLY You can't write against a read only replica."
	for version, refusal := range map[string]string{
		"Redis 7": readOnly + " script: 0123, on @user_script:1.",
		"Redis 6": "@user_script: 1: -" + readOnly,
	} {
		t.Run(version, func(t *testing.T) {
			withIdentity(t, func(w *world) {
				w.editInfo("replication", "role:master", "role:slave")
				w.Refuse("SET", refusal)
				for _, look := range []string{listed, unlisted, protocol.AnyServer} {
					w.wantsRefusal(readOnly, tries(look, "a"))
				}
			})
		})
	}
}

func TestOriginOfAServer(t *testing.T) {
	const rewrite = "aof_last_rewrite_time_sec:-1\r\n"
	aof := func(rewriteTook, size, base int) string {
		return fmt.Sprintf("aof_last_rewrite_time_sec:%d\r\naof_last_write_status:ok\r\naof_current_size:%d\r\naof_base_size:%d\r\n", rewriteTook, size, base)
	}
	for name, test := range map[string]struct {
		section, old, replacement string
		want                      protocol.Origin // without Run and Unfed
	}{
		"a promoted replica":     {"replication", "replid2:00000000000", "replid2:00abcdef123", protocol.Origin{Age: origin.Age, Predecessor: "00abcdef12"}},
		"no second id":           {"replication", "master_replid2:", "other:", protocol.Origin{Age: origin.Age}},
		"no server_time_usec":    {"server", "server_time_usec:", "other:", protocol.Origin{Age: 4 * time.Second}},
		"early in a second":      {"server", "250999", "007000", protocol.Origin{Age: 4007 * ms}},
		"just started":           {"server", "seconds:5", "seconds:0", protocol.Origin{}},
		"a clock that went back": {"server", "seconds:5", "seconds:-30", protocol.Origin{}},
		"a Redis Cluster":        {"server", "standalone", "cluster", protocol.Origin{Age: origin.Age, Cluster: true}},
		"Valkey":                 {"server", "redis_mode", "server_mode", protocol.Origin{Age: origin.Age}},
		"a cluster of Valkey":    {"server", "redis_mode:standalone", "server_mode:cluster", protocol.Origin{Age: origin.Age, Cluster: true}},
		"no mode":                {"server", "redis_mode", "other", protocol.Origin{Age: origin.Age}},
		"a loaded AOF":           {"persistence", rewrite, aof(-1, 4096, 88), protocol.Origin{Age: origin.Age, Loaded: true}},
		"an AOF without keys":    {"persistence", rewrite, aof(-1, 88, 88), protocol.Origin{Age: origin.Age}},
		"a new AOF with writes":  {"persistence", rewrite, aof(-1, 4096, 0), protocol.Origin{Age: origin.Age}},
		"a rewritten AOF":        {"persistence", rewrite, aof(0, 4096, 4096), protocol.Origin{Age: origin.Age}},
	} {
		t.Run(name, func(t *testing.T) {
			withIdentity(t, func(w *world) {
				w.editInfo(test.section, test.old, test.replacement)
				test.want.Run, test.want.Unfed = runID, true
				w.wantsSeen(protocol.Answer{Server: serverID, Origin: &test.want}, tries(unlisted, "a"))
			})
		})
	}
}

func TestWhetherAServerHasBeenAReplica(t *testing.T) {
	const predecessor = "00abcdef12"
	for name, test := range map[string]struct {
		version, received string // received is empty if the server does not report the bytes from a master
		want              protocol.Origin
	}{
		"a former replica":           {"7.4.0", "205", protocol.Origin{Predecessor: predecessor, Fed: true}},
		"a replica of a new master":  {"7.4.0", "205", protocol.Origin{Fed: true}},
		"started from a snapshot":    {"7.4.0", "0", protocol.Origin{Predecessor: predecessor, Unfed: true}},
		"hidden bytes":               {"7.4.0", "", protocol.Origin{Predecessor: predecessor}},
		"Redis 6 with a predecessor": {"6.0.16", "", protocol.Origin{Predecessor: predecessor, Fed: true}},
		"Redis 6 without one":        {"6.0.16", "", protocol.Origin{}},
	} {
		t.Run(name, func(t *testing.T) {
			withIdentity(t, func(w *world) {
				w.editInfo("server", "7.4.0", test.version)
				w.editInfo("replication", "replid2:0000000000", "replid2:"+cmp.Or(test.want.Predecessor, "0000000000"))
				w.editInfo("stats", "input_bytes:0", "input_bytes:"+test.received)
				test.want.Run, test.want.Age = runID, origin.Age
				w.wantsSeen(protocol.Answer{Server: serverID, Origin: &test.want}, tries(unlisted, "a"))
			})
		})
	}
}

func TestIDsCanBeginWithZeros(t *testing.T) {
	withIdentity(t, func(w *world) {
		const id = "0000000001"
		want := origin
		want.Run = strings.Repeat("0", 39) + "1"
		w.editInfo("replication", serverID, id)
		w.editInfo("server", runID, want.Run)
		w.wantsSeen(protocol.Answer{Server: id, Origin: &want}, tries(unlisted, "a"))
		w.wants(protocol.Answer{State: protocol.Absent, Server: id}, beats("a"))
	})
}

func TestServerThatTellsNothingRunsTheAcquire(t *testing.T) {
	for name, hide := range map[string]func(w *world){
		"INFO is denied":            func(w *world) { w.Deny("INFO") },
		"INFO is unknown":           func(w *world) { w.Refuse("INFO", "ERR unknown command 'INFO'") },
		"no replication id":         func(w *world) { w.editInfo("replication", "master_replid:", "other:") },
		"no run id":                 func(w *world) { w.editInfo("server", "run_id", "other") },
		"a replication id of zeros": func(w *world) { w.editInfo("replication", replicationID, zeros) },
		"a run id of zeros":         func(w *world) { w.editInfo("server", runID, zeros) },
		"no uptime":                 func(w *world) { w.editInfo("server", "uptime_in_seconds", "other") },
	} {
		t.Run(name, func(t *testing.T) {
			withIdentity(t, func(w *world) {
				hide(w)
				w.wants(protocol.Answer{State: protocol.Yes}, tries(unlisted, "a"))
				w.wants(protocol.Answer{State: protocol.Other}, tries(protocol.AnyServer, "b"))
				w.wantsKeys("k = a, 1.5s")
			})
		})
	}
}

// An aclChecker gives each script the function redis.acl_check_cmd of Redis 7, which miniredis lacks.
type aclChecker struct {
	protocol.Commander
	body string // of the function, whose first parameter is command
}

func (c aclChecker) Do(ctx context.Context, timeout time.Duration, args ...any) (any, bool, error) {
	if text := scriptText(args); text != "" {
		check := "local redis = setmetatable({ acl_check_cmd = function(command) " + c.body + " end }, { __index = redis })\n"
		args = append([]any{"EVAL", check + text}, args[2:]...)
	}
	return c.Commander.Do(ctx, timeout, args...)
}

func TestLookAsksForItsRightFirst(t *testing.T) {
	for name, test := range map[string]struct {
		body  string
		want  protocol.Answer
		infos int
	}{
		"allowed": {"return command == 'INFO'", protocol.Answer{State: protocol.Yes, Server: serverID}, 1},
		"denied":  {"return command ~= 'INFO'", protocol.Answer{State: protocol.Yes}, 0},
		"renamed": {"error('Invalid command passed to redis.acl_check_cmd()')", protocol.Answer{State: protocol.Yes}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			withIdentity(t, func(w *world) {
				w.node = protocol.NewRedis(aclChecker{w.node.Commander(), test.body})
				w.wants(test.want, tries(listed, "a"))
				w.wantsInfos(test.infos)
			})
		})
	}
}
