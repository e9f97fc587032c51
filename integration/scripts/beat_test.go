package scripts

import (
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
)

func identifying(req protocol.Request) protocol.Request {
	req.Identifies = true
	return req
}

// beats returns the request that beat.lua serves for a plain lock.
func beats(value string) protocol.Request { return identifying(request(protocol.Check, value)) }

// eachHolder runs the test for a plain lock and for a reader. The function of returns the requests of that holder.
func eachHolder(t *testing.T, test func(w *world, of func(protocol.Op) protocol.Request)) {
	for name, build := range map[string]func(protocol.Op, string) protocol.Request{"plain": request, "reader": asReader} {
		t.Run(name, func(t *testing.T) {
			withIdentity(t, func(w *world) {
				test(w, func(op protocol.Op) protocol.Request { return build(op, "a") })
			})
		})
	}
}

func TestBeatReportsTheKeyAndTheServer(t *testing.T) {
	eachHolder(t, func(w *world, of func(protocol.Op) protocol.Request) {
		beat := identifying(of(protocol.Check))
		w.wants(protocol.Answer{State: protocol.Absent, Server: serverID}, beat)
		w.wantsKeys()

		w.wantsState(protocol.Yes, of(protocol.Acquire))
		time.Sleep(500 * ms)
		keys := w.Keys()
		w.TakeCommands()
		w.wants(protocol.Answer{State: protocol.Yes, TTL: time.Second, Server: serverID}, beat)
		w.wantsInfos(1)
		w.wantsKeys(keys...)

		w.FlushAll()
		w.wantsState(protocol.Yes, request(protocol.Acquire, "b"))
		w.wants(protocol.Answer{State: protocol.Other, TTL: 1500 * ms, Server: serverID}, beat)
	})
}

func TestBeatLengthens(t *testing.T) {
	eachHolder(t, func(w *world, of func(protocol.Op) protocol.Request) {
		w.wantsState(protocol.Yes, of(protocol.Acquire))
		time.Sleep(500 * ms)
		beat := identifying(of(protocol.Check))
		beat.Lengthen = true
		w.wants(protocol.Answer{State: protocol.Yes, TTL: 1500 * ms, Server: serverID}, beat)
		time.Sleep(1499 * ms)
		w.wantsState(protocol.Yes, of(protocol.Check))
	})
}

// The new master can lack a key that the replica still has.
func TestReplicaRepliesReadOnlyToABeat(t *testing.T) {
	const readOnly = "READONLY You can't write against a read only replica."
	eachHolder(t, func(w *world, of func(protocol.Op) protocol.Request) {
		w.wantsState(protocol.Yes, of(protocol.Acquire))
		w.editInfo("replication", "role:master", "role:slave")
		w.Refuse("SET", readOnly)
		w.Refuse("ZREMRANGEBYSCORE", readOnly)
		w.wantsRefusal(readOnly, identifying(of(protocol.Check)))
		w.FlushAll()
		w.wantsRefusal(readOnly, identifying(of(protocol.Check)))
	})
}

func TestBeatOnAServerThatTellsNothing(t *testing.T) {
	for name, hide := range map[string]func(w *world){
		"INFO is denied":            func(w *world) { w.Deny("INFO") },
		"no replication id":         func(w *world) { w.editInfo("replication", "master_replid:", "other:") },
		"a replication id of zeros": func(w *world) { w.editInfo("replication", replicationID, zeros) },
	} {
		t.Run(name, func(t *testing.T) {
			eachHolder(t, func(w *world, of func(protocol.Op) protocol.Request) {
				hide(w)
				w.wantsState(protocol.Yes, of(protocol.Acquire))
				w.wants(protocol.Answer{State: protocol.Yes, TTL: 1500 * ms}, identifying(of(protocol.Check)))
			})
		})
	}
}

func TestBeatReportsWhetherReadsPreventAnEviction(t *testing.T) {
	for memory, want := range map[string]bool{
		memoryInfo(901, "allkeys-lru"):    true,
		memoryInfo(901, "volatile-lru"):   true,
		memoryInfo(901, "allkeys-lfu"):    true,
		memoryInfo(900, "allkeys-lru"):    false,
		memoryInfo(901, "noeviction"):     false,
		memoryInfo(901, "allkeys-random"): false,
		"":                                false,
	} {
		eachHolder(t, func(w *world, of func(protocol.Op) protocol.Request) {
			w.wantsState(protocol.Yes, of(protocol.Acquire))
			w.SetInfo("memory", memory)
			w.SetInfo("keyspace", keyspaceInfo(40000))
			beat := identifying(of(protocol.Check))
			w.wants(protocol.Answer{State: protocol.Yes, TTL: 1500 * ms, Server: serverID}, beat)
			beat.CheckMemory = true
			w.wants(protocol.Answer{State: protocol.Yes, TTL: 1500 * ms, Server: serverID, NearlyFull: want}, beat)
		})
	}
}
