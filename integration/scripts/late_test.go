package scripts

import (
	"context"
	"testing"
	"time"

	"github.com/redlatch/redlatch/pool"
)

// lateAcquires returns the forms in which a copy of an acquire can arrive.
func lateAcquires(value string) []pool.Request {
	explained := request(pool.Acquire, value)
	explained.Explain = true
	return []pool.Request{request(pool.Acquire, value), explained, waits(value, "")}
}

// A renewal that arrives after the release changes neither the free lock, nor the key of the next client.
func TestLateRenewal(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		renewal := request(pool.Extend, "holder")
		w.wants(pool.Answer{State: pool.Yes}, request(pool.Acquire, "holder"))
		w.wants(pool.Answer{State: pool.Yes}, handOver("holder", ""))
		w.wants(pool.Answer{State: pool.Absent}, renewal)
		w.wantsKeys()

		w.wants(pool.Answer{State: pool.Yes}, request(pool.Acquire, "holder"))
		w.listen("in")
		w.join(waits("next", "in"))
		w.wants(pool.Answer{State: pool.Yes}, handOver("holder", ""))
		w.wants(pool.Answer{State: pool.Other}, renewal)
		w.wantsKeys("k = next, 300ms")
	})
}

// No copy of a renewal or an acquire shortens a retained lock.
func TestLateRequestsKeepARetainedLock(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		w.wants(pool.Answer{State: pool.Yes}, request(pool.Acquire, "holder"))
		w.wants(retained, retains("holder", time.Minute))
		for _, req := range append(lateAcquires("holder"), request(pool.Extend, "holder")) {
			if a, err := w.node.Ask(context.Background(), req); a.State != pool.Other || err != nil {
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
		w.wants(pool.Answer{State: pool.Yes}, request(pool.Acquire, "holder"))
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
