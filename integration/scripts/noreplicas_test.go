package scripts

import (
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
)

// Redis 6 lets scripts ignore min-replicas-to-write, so they refuse by themselves. Like Redis 6, miniredis lacks redis.acl_check_cmd.

const noReplicas = "NOREPLICAS Not enough good replicas to write."

// requireReplicas makes the server one with min-replicas-to-write, the given role, and a number of good replicas.
func (w *world) requireReplicas(role, good string) {
	w.editInfo("replication", "role:master", "role:"+role+"\r\nmin_slaves_good_slaves:"+good)
}

func TestRedis6WithoutItsReplicasRunsNoAcquire(t *testing.T) {
	eachAcquire(t, func(w *world, req protocol.Request) {
		want, _ := w.withoutLook(req)
		w.requireReplicas("master", "0")
		for _, look := range []string{listed, unlisted, protocol.AnyServer} {
			w.wantsRefusal(noReplicas, looking(look, req))
			w.wantsKeys()
		}

		w.requireReplicas("master", "1")
		want.Server = serverID
		w.wantsSeen(want, looking(listed, req))
	})
}

func TestRedis6WithoutItsReplicasRunsNoGuardedAcquire(t *testing.T) {
	withIdentity(t, func(w *world) {
		w.wantsGuard(5 * time.Second)
		w.requireReplicas("master", "0")
		for _, checksMemory := range []bool{false, true} {
			req := guarded("a")
			req.CheckMemory = checksMemory
			w.wantsRefusal(noReplicas, req)
		}

		w.requireReplicas("master", "1")
		w.wantsGuard(0)
	})
}

// Clients look for the new master only after READONLY.
func TestReplicaWithoutReplicasRepliesReadOnly(t *testing.T) {
	const readOnly = "READONLY You can't write against a read only replica."
	withIdentity(t, func(w *world) {
		w.requireReplicas("slave", "0")
		w.Refuse("SET", readOnly)
		w.wantsRefusal(readOnly, tries(listed, "a"))
	})
}

// Since Redis 7, the server itself refuses the write of a script.
func TestLookLeavesTheReplicasToRedis7(t *testing.T) {
	withIdentity(t, func(w *world) {
		w.node = protocol.NewRedis(aclChecker{w.node.Commander(), "return true"})
		w.requireReplicas("master", "0")
		w.wants(protocol.Answer{State: protocol.Yes, Server: serverID}, tries(listed, "a"))
	})
}
