package scripts

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// fenced returns a request to acquire the lock with a fencing token.
func fenced(value string) protocol.Request {
	req := request(protocol.Acquire, value)
	req.Fenced = true
	return req
}

// issued returns the answer that a server gives when it grants the lock and issues the given fencing token.
func issued(token uint64) protocol.Answer { return protocol.Answer{State: protocol.Yes, Fence: token} }

func (w *world) release(value string) {
	w.Helper()
	w.wants(protocol.Answer{State: protocol.Yes}, request(protocol.Release, value))
}

// The server derives new fencing tokens from its clock. Normally, it rounds the time down to a whole second. If the
// server might have lost its token counter, it uses the exact time.
func TestFencingTokensFollowTheClock(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		time.Sleep(1_234_567 * us)
		w.wants(issued(bubbleStart+1_234_568), fenced("a"))
		w.wantsKeys("k = a, 1.5s", fenceKey+" = 946684801234568 b1, 24h0m0s")
		w.wants(protocol.Answer{State: protocol.Other, TTL: 1500 * ms, Owner: "a"}, fenced("b"))
		w.release("a")
		w.wants(issued(bubbleStart+1_234_569), fenced("a"))
		w.release("a")

		time.Sleep(765_432 * us) // the clock shows 1.999999 s
		w.wants(issued(bubbleStart+1_234_570), fenced("a"))
		w.release("a")
		time.Sleep(1 * us)
		w.wants(issued(bubbleStart+2_000_001), fenced("a"))
		w.wantsKeys("k = a, 1.5s", fenceKey+" = 946684802000001 b1, 24h0m0s")
		w.release("a")

		time.Sleep(1_500_000 * us)
		w.SetIDs(IDs{"a2", "b2", -1})
		w.wants(issued(bubbleStart+3_500_001), fenced("a"))
		w.release("a")
		time.Sleep(1_000_000 * us)
		w.Deny("INFO")
		w.wants(issued(bubbleStart+4_500_001), fenced("a"))
		w.wantsKeys("k = a, 1.5s", fenceKey+" = 946684804500001 , 24h0m0s")
		w.release("a")
		time.Sleep(10 * us)
		w.wants(issued(bubbleStart+4_500_011), fenced("a"))
		w.release("a")
		w.Deny()

		w.SetTime(time.UnixMicro(bubbleStart)) // the clock of the server is set back
		w.wants(issued(bubbleStart+4_500_012), fenced("a"))
	})
}

func TestFencingTokensAreAboveTheGivenOne(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		above := fenced("a")
		above.Fence = bubbleStart + 5_000_000
		w.wants(issued(bubbleStart+5_000_001), above)
		w.release("a")
		without := request(protocol.Acquire, "a")
		w.Del(fenceKey)
		without.Fence = 1
		w.wants(protocol.Answer{State: protocol.Yes}, without)
		w.wantsKeys("k = a, 1.5s", fenceKey+" = 946684800000000 b1, 24h0m0s")
		w.release("a")
		without.Fence = bubbleStart + 6_000_000
		w.wants(protocol.Answer{State: protocol.Yes}, without)
		w.wantsKeys("k = a, 1.5s", fenceKey+" = 946684806000000 b1, 24h0m0s")
		w.release("a")
		without.Fence = bubbleStart
		w.wants(protocol.Answer{State: protocol.Yes}, without)
		w.wantsKeys("k = a, 1.5s", fenceKey+" = 946684806000000 b1, 24h0m0s")
	})
}

func TestExtendRaisesTheCounter(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		extend := request(protocol.Extend, "a")
		extend.Fence = bubbleStart + 100
		w.wants(protocol.Answer{State: protocol.Absent}, extend)
		w.wantsKeys()
		w.wants(issued(bubbleStart+1), fenced("a"))
		time.Sleep(50 * us)
		other := extend
		other.Value = "b"
		w.wants(protocol.Answer{State: protocol.Other}, other)
		w.wantsKeys("k = a, 1.49995s", fenceKey+" = 946684800000001 b1, 23h59m59.99995s")
		w.wants(protocol.Answer{State: protocol.Yes, Fence: extend.Fence}, extend)
		w.wantsKeys("k = a, 1.5s", fenceKey+" = 946684800000100 b1, 24h0m0s")
		time.Sleep(time.Second)
		w.wants(protocol.Answer{State: protocol.Yes, Fence: extend.Fence}, extend) // the counter does not change
		w.wantsKeys("k = a, 1.5s", fenceKey+" = 946684800000100 b1, 23h59m59s")

		// If the token counter is missing, the script recreates it from the server's clock.
		w.Del(fenceKey)
		w.wants(protocol.Answer{State: protocol.Yes, Fence: extend.Fence}, extend)
		w.wantsKeys("k = a, 1.5s", fenceKey+" = 946684801000050 b1, 24h0m0s")
	})
}

func TestCounterThatCannotBeUsed(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		refusal := fmt.Sprintf("BADFENCE the key %s does not hold the fencing tokens of a lock", fenceKey)
		extend := request(protocol.Extend, "a")
		extend.Fence = 7
		w.wants(protocol.Answer{State: protocol.Yes}, request(protocol.Acquire, "a"))
		for _, content := range []string{"another's", "7", "7 b1 ", "9007199254740992 b1"} {
			w.Set(fenceKey, content)
			w.wants(protocol.Answer{State: protocol.Yes}, extend)
		}
		w.release("a")
		w.wantsRefusal(refusal, fenced("a"))
		w.wantsKeys(fenceKey + " = 9007199254740992 b1, for ever")
		w.Set(fenceKey, "9007199254740000 b1")
		w.wants(issued(9007199254740001), fenced("a"))
	})
}

// guarded returns an acquire request with a restart guard of five seconds. A server rejects this request until it has
// run for five seconds without losing data.
func guarded(value string) protocol.Request {
	req := request(protocol.Acquire, value)
	req.Guard = 5 * time.Second
	return req
}

// wantsGuard checks that the server refuses the lock for the given duration because of the restart guard, and then
// grants the lock. The check is exact to the millisecond.
func (w *world) wantsGuard(left time.Duration) {
	w.Helper()
	refuses := func(left time.Duration) {
		w.Helper()
		_, err := w.node.Ask(context.Background(), guarded("a"))
		want := protocol.Quarantined(left).Error()
		if !errors.Is(err, pool.ErrQuarantined) || err.Error() != want {
			w.Errorf("got %v, want %s", err, want)
		}
	}
	if left > 0 {
		refuses(left)
		time.Sleep(left - ms)
		refuses(ms)
		time.Sleep(ms)
	}
	w.wants(protocol.Answer{State: protocol.Yes, Guarded: true}, guarded("a"))
	w.release("a")
}

func TestRestartGuardCountsToTheMillisecond(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		time.Sleep(1_234_999 * us)
		w.wantsGuard(5 * time.Second)
		w.wantsKeys(guardKey + " = a1 b1 0 946684801234, for ever")
		w.wantsGuard(0)
		time.Sleep(time.Minute)
		w.SetIDs(IDs{"a2", "b2", -1})
		w.wantsGuard(5 * time.Second)
		w.wantsKeys(guardKey + " = a2 b2 0 946684866234, for ever")
		w.wantsGuard(0)
	})
}

// The helper called returns a line of INFO commandstats, which says that the command ran the given number of times.
func called(command string, calls int) string {
	return fmt.Sprintf("cmdstat_%s:calls=%d,usec=9,usec_per_call=9.00,rejected_calls=0,failed_calls=0\r\n", command, calls)
}

// The restart guard starts a new waiting period after any event in which the server might have lost locks. Harmless
// events must not start a new waiting period.
func TestRestartGuardAfterEvents(t *testing.T) {
	const before = "a1 b1 1 946684800000" // the value of the restart guard's key before each event
	for _, e := range []struct {
		name  string
		event func(w *world)
		lost  bool
	}{
		{"none", func(*world) {}, false},
		{"emptied", func(w *world) { w.FlushAll() }, true},
		{"restarted without data", func(w *world) { w.FlushAll(); w.SetIDs(IDs{"a2", "b2", -1}) }, true},
		{"restarted with its data", func(w *world) { w.SetIDs(IDs{"a2", "b2", 70}) }, true},
		{"replaced by another server", func(w *world) { w.SetIDs(IDs{"a2", "b2", -1}) }, true},
		{"replaced by its replica", func(w *world) { w.SetIDs(IDs{"a2", "b2", 70}); w.SetStats(called("replicaof", 2)) }, true},
		{"replaced by its replica, which has the same replication id", func(w *world) { w.SetIDs(IDs{"a2", "b1", -1}) }, true},
		{"demoted and promoted", func(w *world) { w.SetIDs(IDs{"a1", "b2", 70}); w.SetStats(called("replicaof", 3)) }, true},
		{"demoted and promoted, and its statistics were reset", func(w *world) { w.SetIDs(IDs{"a1", "b2", 70}) }, true},
		{"backlog begun or freed", func(w *world) { w.SetIDs(IDs{"a1", "b2", -1}) }, false},
		{"demoted and promoted by REPLICAOF, and backlog begun or freed", func(w *world) {
			w.SetIDs(IDs{"a1", "b3", -1})
			w.SetStats(called("replicaof", 3))
		}, true},
		{"demoted and promoted by SLAVEOF, and backlog begun or freed", func(w *world) {
			w.SetIDs(IDs{"a1", "b3", -1})
			w.SetStats(called("replicaof", 1) + called("slaveof", 2))
		}, true},
		{"demoted and promoted by FAILOVER, and backlog begun or freed", func(w *world) {
			w.SetIDs(IDs{"a1", "b3", -1})
			w.SetStats(called("failover", 1) + called("replicaof", 1))
		}, true},
	} {
		t.Run(e.name, func(t *testing.T) {
			inVirtualTime(t, func(w *world) {
				w.SetStats(called("get", 5) + called("replicaof", 1))
				w.wantsGuard(5 * time.Second)
				w.wantsKeys(guardKey + " = " + before + ", for ever")
				e.event(w)
				if e.lost {
					w.wantsGuard(5 * time.Second)
				}
				w.wantsGuard(0)
			})
		})
	}
}

func TestRestartGuardWithFencingTokens(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		both := fenced("a")
		both.Guard = ms
		w.wantsRefusal("QUARANTINE the restart guard allows no new locks on this server for another 1ms", both)
		w.wantsKeys(guardKey + " = a1 b1 0 946684800000, for ever")
		time.Sleep(ms)
		w.wants(protocol.Answer{State: protocol.Yes, Fence: bubbleStart + 1001, Guarded: true}, both)
		w.wantsKeys("k = a, 1.5s", fenceKey+" = 946684800001001 b1, 24h0m0s", guardKey+" = a1 b1 0 946684800000, for ever")
	})
}

// The first request starts the restart guard's waiting period, even if another client holds the lock at that time.
func TestRestartGuardCountsWhileTheLockIsTaken(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		w.wants(protocol.Answer{State: protocol.Yes}, request(protocol.Acquire, "holder"))
		w.wants(protocol.Answer{State: protocol.Other, TTL: 1500 * ms, Owner: "holder"}, guarded("a"))
		time.Sleep(2 * time.Second)
		w.wantsGuard(3 * time.Second)
	})
}

// The restart guard also applies to a client that receives the lock from the previous holder.
func TestRestartGuardAppliesToAClaim(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		w.wants(protocol.Answer{State: protocol.Yes}, request(protocol.Acquire, "a"))
		w.wantsRefusal("QUARANTINE the restart guard allows no new locks on this server for another 5s", guarded("a"))
	})
}

func TestRestartGuardAfterTheClockWasSetBack(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		w.wantsGuard(5 * time.Second)
		w.SetTime(time.UnixMicro(bubbleStart - 1_000_000))
		w.wantsRefusal("QUARANTINE the restart guard allows no new locks on this server for another 5s", guarded("a"))
		w.SetTime(time.UnixMicro(bubbleStart + 3_999_000))
		w.wantsRefusal("QUARANTINE the restart guard allows no new locks on this server for another 1ms", guarded("a"))
		w.SetTime(time.UnixMicro(bubbleStart + 4_000_000))
		w.wants(protocol.Answer{State: protocol.Yes, Guarded: true}, guarded("a"))
	})
}

func TestRestartGuardThatCannotCount(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		for _, ids := range []IDs{{"", "b1", -1}, {"a1", "", -1}, {zeros, "b1", -1}, {"a1", zeros, -1}} {
			w.SetIDs(ids)
			w.wantsRefusal("UNGUARDED this server does not report its run id and its replication id", guarded("a"))
		}
		w.SetIDs(IDs{"a1", "b1", -1})
		w.Set(guardKey, "another's")
		w.wantsRefusal("BADGUARD the key "+guardKey+" does not hold the record of the restart guard", guarded("a"))
		w.wantsKeys(guardKey + " = another's, for ever")
	})
}
