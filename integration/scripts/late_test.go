package scripts

import (
	"context"
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
)

// lateAcquires returns the forms in which a copy of an acquire can arrive.
func lateAcquires(value string) []protocol.Request {
	explained := request(protocol.Acquire, value)
	explained.Explain = true
	return []protocol.Request{request(protocol.Acquire, value), explained, waits(value, "")}
}

// A renewal that arrives after the release changes neither the free lock, nor the key of the next client.
func TestLateRenewal(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		renewal := request(protocol.Extend, "holder")
		w.wants(protocol.Answer{State: protocol.Yes}, request(protocol.Acquire, "holder"))
		w.wants(protocol.Answer{State: protocol.Yes}, handOver("holder", ""))
		w.wants(protocol.Answer{State: protocol.Absent}, renewal)
		w.wantsKeys()

		w.wants(protocol.Answer{State: protocol.Yes}, request(protocol.Acquire, "holder"))
		w.listen("in")
		w.join(waits("next", "in"))
		w.wants(protocol.Answer{State: protocol.Yes}, handOver("holder", ""))
		w.wants(protocol.Answer{State: protocol.Other}, renewal)
		w.wantsKeys("k = next, 300ms")
	})
}

// No copy of a renewal or an acquire shortens a retained lock.
func TestLateRequestsKeepARetainedLock(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		w.wants(protocol.Answer{State: protocol.Yes}, request(protocol.Acquire, "holder"))
		w.wants(retained, retains("holder", time.Minute))
		for _, req := range append(lateAcquires("holder"), request(protocol.Extend, "holder")) {
			if a, err := w.node.Ask(context.Background(), req); a.State != protocol.Other || err != nil {
				t.Errorf("%+v: got %+v, %v, want a refusal", req, a, err)
			}
			w.Del(queueKey)
			w.wantsKeys("k = kept, 1m0s")
		}
	})
}

// A copy of an acquire that finds its own key never shortens it. Only the copy of a waiting client starts the expiry
// again, because the same request claims a reservation.
func TestSecondCopyOfAnAcquire(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		w.wants(protocol.Answer{State: protocol.Yes}, request(protocol.Acquire, "holder"))
		time.Sleep(700 * ms)
		for _, req := range lateAcquires("holder") {
			if _, err := w.node.Ask(context.Background(), req); err != nil {
				t.Error(err)
			}
			if req.Wait {
				w.wantsKeys("k = holder, 1.5s")
			} else {
				w.wantsKeys("k = holder, 800ms")
			}
		}
	})
}
