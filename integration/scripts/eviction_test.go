package scripts

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// memoryInfo returns INFO memory of a server with a limit of 1000 bytes.
func memoryInfo(used int, policy string) string {
	return fmt.Sprintf("# Memory\r\nused_memory:%d\r\nused_memory_rss:5000\r\nmaxmemory:1000\r\nmaxmemory_human:1000B\r\n"+
		"maxmemory_policy:%s\r\nmem_not_counted_for_evict:0\r\n", used, policy)
}

// keyspaceInfo returns INFO keyspace of a server whose databases have the given numbers of expiring keys.
func keyspaceInfo(expiring ...int) string {
	text := "# Keyspace\r\n"
	for db, n := range expiring {
		text += fmt.Sprintf("db%d:keys=50000,expires=%d,avg_ttl=70000,subexpiry=9000\r\n", db, n)
	}
	return text
}

// nearlyFill makes the server one that would evict locks first, and drain gives it room again.
func (s *Server) nearlyFill() { s.SetInfo("memory", memoryInfo(950, "volatile-ttl")) }
func (s *Server) drain()      { s.SetInfo("memory", memoryInfo(500, "volatile-ttl")) }

// evict makes the server report that it has evicted keys.
func (s *Server) evict() {
	s.SetInfo("stats", strings.Replace(identity["stats"], "evicted_keys:0", "evicted_keys:10", 1))
}

// fill makes the server one that evicts locks.
func (s *Server) fill() {
	s.evict()
	s.nearlyFill()
}

// wantsEviction sends a request and checks that the server refuses it as want says.
func (w *world) wantsEviction(want pool.EvictionError, req protocol.Request) {
	w.Helper()
	if a, err := w.node.Ask(w.Context(), req); !reflect.DeepEqual(protocol.EvictionOf(err), &want) {
		w.Errorf("with the look %q: got %+v, %v, want %+v", req.Look, a, err, want)
	}
}

func TestWhichServersAreAboutToEvictLocks(t *testing.T) {
	full := memoryInfo(901, "volatile-ttl")
	for name, test := range map[string]struct {
		memory, keyspace string // empty if the server hides the section
		want             string // the policy in the refusal after an eviction; empty if the lock is granted
	}{
		"volatile-ttl":            {full, keyspaceInfo(40000), "volatile-ttl"},
		"exactly 90 %":            {memoryInfo(900, "volatile-ttl"), keyspaceInfo(1), ""},
		"above the limit":         {memoryInfo(1200, "volatile-ttl"), "", "volatile-ttl"},
		"volatile-lru, few keys":  {memoryInfo(901, "volatile-lru"), keyspaceInfo(999), "volatile-lru"},
		"volatile-lru, no keys":   {memoryInfo(901, "volatile-lru"), keyspaceInfo(), "volatile-lru"},
		"volatile-lru, many keys": {memoryInfo(901, "volatile-lru"), keyspaceInfo(1000), ""},
		"several databases":       {memoryInfo(901, "volatile-lru"), keyspaceInfo(1, 499, 500), ""},
		"volatile-lru, room":      {memoryInfo(900, "volatile-lru"), keyspaceInfo(1), ""},
		"volatile-lfu":            {memoryInfo(901, "volatile-lfu"), keyspaceInfo(40000), "volatile-lfu"},
		"allkeys-lfu":             {memoryInfo(901, "allkeys-lfu"), keyspaceInfo(40000), "allkeys-lfu"},
		"random, few keys":        {memoryInfo(901, "volatile-random"), keyspaceInfo(999), "volatile-random"},
		"random, many keys":       {memoryInfo(901, "volatile-random"), keyspaceInfo(1000), ""},
		"unknown, few keys":       {memoryInfo(901, "volatile-lrm"), keyspaceInfo(999), "volatile-lrm"},
		"unknown, many keys":      {memoryInfo(901, "volatile-lrm"), keyspaceInfo(1000), ""},
		"unknown for all keys":    {memoryInfo(999, "allkeys-lrm"), keyspaceInfo(1), ""},
		"allkeys-lru":             {memoryInfo(999, "allkeys-lru"), keyspaceInfo(1), ""},
		"allkeys-random":          {memoryInfo(999, "allkeys-random"), keyspaceInfo(1), ""},
		"noeviction":              {memoryInfo(999, "noeviction"), keyspaceInfo(1), ""},
		"no limit":                {strings.Replace(full, "maxmemory:1000", "maxmemory:0", 1), keyspaceInfo(1), ""},
		"buffers of replicas":     {strings.Replace(full, "evict:0", "evict:1", 1), keyspaceInfo(1), ""},
		"hidden buffers":          {strings.Replace(full, "mem_not_counted", "other", 1), keyspaceInfo(1), "volatile-ttl"},
		"hidden limit":            {strings.Replace(full, "maxmemory:", "other:", 1), keyspaceInfo(1), ""},
		"hidden use":              {strings.Replace(full, "used_memory:", "other:", 1), keyspaceInfo(1), ""},
		"hidden policy":           {strings.Replace(full, "maxmemory_policy:", "other:", 1), keyspaceInfo(1), ""},
		"hidden memory":           {"", keyspaceInfo(1), ""},
		"hidden keys":             {memoryInfo(901, "volatile-lru"), "", ""},
		"64 GiB":                  {"# Memory\r\nused_memory:65000000000\r\nmaxmemory:68719476736\r\nmaxmemory_policy:volatile-ttl\r\n", "", "volatile-ttl"},
	} {
		t.Run(name, func(t *testing.T) {
			withIdentity(t, func(w *world) {
				w.SetInfo("memory", test.memory)
				w.SetInfo("keyspace", test.keyspace)
				dry := request(protocol.Acquire, "a")
				dry.CheckMemory = true
				if err := w.node.DryRun(w.Context(), dry); err != nil {
					w.Errorf("DryRun before the first eviction: got %v, want no error", err)
				}
				granted := protocol.Answer{State: protocol.Yes, Server: serverID, Origin: &origin, NearlyFull: test.want != ""}
				w.wantsSeen(granted, tries(protocol.AnyServer, "a"))
				w.FlushAll()

				w.evict()
				if err := w.node.DryRun(w.Context(), dry); (err != nil) != (test.want != "") || !strings.Contains(fmt.Sprint(err), test.want) {
					w.Errorf("DryRun: got %v, want a refusal only for the policy %q", err, test.want)
				}
				if test.want == "" {
					w.wantsSeen(granted, tries(protocol.AnyServer, "a"))
					return
				}
				w.wantsEviction(pool.EvictionError{Policy: test.want, Server: serverID, Origin: &origin}, tries(protocol.AnyServer, "a"))
				w.wantsKeys()
			})
		})
	}
}

func TestFullServerRunsNoAcquire(t *testing.T) {
	eachAcquire(t, func(w *world, req protocol.Request) {
		w.fill()
		w.wantsEviction(pool.EvictionError{Policy: "volatile-ttl", Server: serverID}, looking(listed+" "+serverID+"=?", req))
		w.wantsKeys()
	})
}

func TestNearlyFullServerRunsTheAcquireAndSaysSo(t *testing.T) {
	eachAcquire(t, func(w *world, req protocol.Request) {
		want, keys := w.withoutLook(req)
		want.Server, want.NearlyFull = serverID, true
		w.nearlyFill()
		w.wantsSeen(want, looking(listed+" "+serverID+"=?", req))
		w.wantsKeys(keys...)
	})
}

func TestGuardedAcquireOnAFullServer(t *testing.T) {
	withIdentity(t, func(w *world) {
		w.wantsGuard(5 * time.Second)
		req := guarded("a")
		req.CheckMemory = true
		w.drain()
		w.wants(protocol.Answer{State: protocol.Yes, Guarded: true}, req)
		w.release("a")
		w.nearlyFill()
		w.wants(protocol.Answer{State: protocol.Yes, Guarded: true, NearlyFull: true}, req)
		w.release("a")
		w.evict()
		w.wantsEviction(pool.EvictionError{Policy: "volatile-ttl"}, req)
	})
}

func TestServerThatHidesItsEvictionsRefuses(t *testing.T) {
	withIdentity(t, func(w *world) {
		w.nearlyFill()
		w.editInfo("stats", "evicted_keys", "other")
		w.wantsEviction(pool.EvictionError{Policy: "volatile-ttl", Server: serverID}, tries(listed+" "+serverID+"=?", "a"))
	})
}

// The look of a Redis Cluster's client can have a question for each master.
func TestServerHeedsOnlyItsOwnQuestion(t *testing.T) {
	withIdentity(t, func(w *world) {
		w.fill()
		w.wants(protocol.Answer{State: protocol.Yes, Server: serverID}, tries(listed+" 9999999999=?", "a"))
		w.wantsInfos(1)
		w.wantsEviction(pool.EvictionError{Policy: "volatile-ttl", Server: serverID}, tries(listed+" 9999999999=? "+serverID+"=?", "a"))
	})
}

func TestFullReplicaRepliesReadOnly(t *testing.T) {
	const readOnly = "READONLY You can't write against a read only replica."
	withIdentity(t, func(w *world) {
		w.fill()
		w.editInfo("replication", "role:master", "role:slave")
		w.Refuse("SET", readOnly)
		for _, look := range []string{protocol.AnyServer, listed + " " + serverID + "=?"} {
			w.wantsRefusal(readOnly, tries(look, "a"))
		}
	})
}
