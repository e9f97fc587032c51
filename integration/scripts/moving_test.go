package scripts

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// A movingSlot is a server that is moving the slot of all keys to another server. It refuses a script unless all of its
// keys exist, and denies a running script each key that no longer exists.
type movingSlot struct {
	protocol.Commander
	server *Server
}

const deniesMissingKeys = `local function refusal(key)
	return real.call('EXISTS', key) == 0 and 'ERR Script attempted to access a non local key in a cluster node'
end`

func (m movingSlot) Do(ctx context.Context, timeout time.Duration, args ...any) (any, bool, error) {
	for _, key := range args[3 : 3+args[2].(int64)] {
		if !m.server.Exists(key.(string)) {
			return nil, false, &pool.ServerError{Message: "TRYAGAIN Multiple keys request during rehashing of slot"}
		}
	}
	return patchedScripts{m.Commander, deniesMissingKeys}.Do(ctx, timeout, args...)
}

// moveSlot makes the server a movingSlot. From then on, the test must send only scripts.
func (w *world) moveSlot() { w.node = protocol.NewRedis(movingSlot{w.node.Commander(), w.Server}) }

func TestReadersLeaveAMovingSlot(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		w.wantsState(protocol.Yes, asReader(protocol.Acquire, "a"))
		w.moveSlot()
		w.wantsState(protocol.Yes, asReader(protocol.Acquire, "b"))
		w.wantsState(protocol.Yes, asReader(protocol.Extend, "a"))
		w.wantsState(protocol.Yes, asReader(protocol.Release, "a"))
		w.wantsKeys("k = redlatch:readers, 1.5s", readersKey+` = "b+reads=" 946684801500, 1.5s`)
		w.wantsState(protocol.Yes, asReader(protocol.Release, "b"))
		w.wantsKeys()
	})
}

func TestWriterFollowsInAMovingSlot(t *testing.T) {
	for name, holder := range map[string]protocol.Request{"a reader": asReader(protocol.Acquire, "a"), "a writer": request(protocol.Acquire, "a")} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(w *world) {
				in := w.listen("in")
				w.wantsState(protocol.Yes, holder)
				w.join(waits("writer", "in"))
				w.moveSlot()
				holder.Op, holder.HandOver, holder.Again, holder.RollCall = protocol.Release, true, true, true
				w.wantsState(protocol.Yes, holder)
				in.wants("writer")
				w.wantsState(protocol.Yes, again(waits("writer", "in")))
				w.wantsKeys("k = writer, 1.5s")
			})
		})
	}
}

func TestLastClientLeavesTheQueueInAMovingSlot(t *testing.T) {
	for name, req := range map[string]protocol.Request{"release": request(protocol.Release, "a"), "retain": retains("a", time.Hour)} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(w *world) {
				w.wants(acquired, waits("holder", ""))
				w.join(waits("a", ""))
				w.moveSlot()
				w.wants(protocol.Answer{State: protocol.Other}, again(req))
				w.wantsKeys("k = holder, 1.499999s")
			})
		})
	}
}

// The script empties the set of the readers before it fails. The lock is supported all the same.
func TestReaderIsNotRefusedForGoodInAMovingSlot(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		reader := asReader(protocol.Acquire, "a")
		w.Set("k", reader.Value)
		w.ZAdd(readersKey, bubbleStart, "broken")
		w.moveSlot()
		_, err := w.node.Ask(w.Context(), reader)
		if _, permanent := protocol.Remedy(err); err == nil || permanent || errors.Is(err, protocol.ErrUnsupported) {
			w.Errorf("got %v, want a temporary error", err)
		}
	})
}

// The script empties the queue before it fails. Clients use the queue again as soon as after any other sign of a move.
func TestPermitsPollInAMovingSlot(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		w.occupy(0)
		w.wantsPlace(seeks("a", "", 1), 1)
		w.ZAdd(offersKey, 0, " 1 other")
		refusals := new(protocol.Refusals)
		w.node = protocol.NewRedisWithRefusals(movingSlot{w.node.Commander(), w.Server}, refusals)
		w.wantsState(protocol.Other, seeks("a", "", 1))
		if !refusals.Moving("k") {
			w.Error("the refusal counts as permanent, want a moving slot")
		}
	})
}
