package scripts

import (
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
)

// short returns req with a token counter that stays for a minute.
func short(req protocol.Request) protocol.Request {
	req.CounterTTL = time.Minute
	return req
}

// raises returns the request that extends the lock of "a", whose token is given.
func raises(token uint64) protocol.Request {
	req := request(protocol.Extend, "a")
	req.Fence = token
	return short(req)
}

func (w *world) wantsCounterFor(want time.Duration) {
	w.Helper()
	if got := w.TTL(fenceKey); got != want {
		w.Errorf("the counter stays for %v, want %v", got, want)
	}
}

func TestShortCounterExpires(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		w.wants(issued(bubbleStart+1), short(fenced("a")))
		w.wantsKeys("k = a, 1.5s", fenceKey+" = 946684800000001 b1, 1m0.001s")
		time.Sleep(time.Second)
		w.wants(protocol.Answer{State: protocol.Other, TTL: 500 * ms, Owner: "a"}, short(fenced("b")))
		w.wantsCounterFor(59*time.Second + ms)
		time.Sleep(time.Minute)
		w.wantsKeys()
		w.SetTime(time.UnixMicro(bubbleStart + 1_000_001)) // set back by just under a minute
		w.wants(issued(bubbleStart+1_000_002), short(fenced("b")))
	})
}

func TestShortCounterBesideOtherKeys(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		w.wantsGuard(5 * time.Second)
		w.Del("k")
		req := short(guarded("a"))
		w.wants(protocol.Answer{State: protocol.Yes, Guarded: true}, req) // has no counter
		w.release("a")
		req.Fenced, req.Wait = true, true
		w.wants(protocol.Answer{State: protocol.Yes, Guarded: true, Place: protocol.Joined, Fence: uint64(time.Now().UnixMicro()) + 1}, req)
		w.wantsCounterFor(time.Minute + ms)
		if ttl := w.TTL(guardKey); ttl != 0 {
			t.Errorf("the record of the guard expires in %v, want never", ttl)
		}
	})
}

// A token can come from a server whose clock is an hour ahead.
func TestShortCounterWaitsForTheClock(t *testing.T) {
	const ahead = bubbleStart + 3600_000_000
	inVirtualTime(t, func(w *world) {
		w.wants(issued(bubbleStart+1), short(fenced("a")))
		w.wants(protocol.Answer{State: protocol.Yes, Fence: ahead}, raises(ahead))
		w.wantsCounterFor(time.Hour + time.Minute)
		time.Sleep(30 * time.Minute)
		w.wants(issued(ahead+1), short(fenced("a")))

		const years = 8_000_000_000_000_000
		w.wants(protocol.Answer{State: protocol.Yes, Fence: years}, raises(years))
		w.wantsCounterFor(24 * time.Hour)
	})
}

func TestShortCounterKeepsTheTimeOfOtherClients(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		w.wants(issued(bubbleStart+1), short(fenced("a")))
		w.release("a")
		w.wants(issued(bubbleStart+2), fenced("b"))
		w.wantsCounterFor(24 * time.Hour)
		time.Sleep(time.Hour)
		const token = bubbleStart + 3600_000_001
		w.wants(issued(token), short(fenced("a")))
		w.wantsCounterFor(23 * time.Hour)
		w.wants(protocol.Answer{State: protocol.Yes, Fence: token + 5}, raises(token+5))
		w.wantsCounterFor(23 * time.Hour)
	})
}

// The token in the counter tells since when the lock is held.
func TestShortCounterStaysWithItsLock(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		acquire, extend := short(fenced("a")), raises(bubbleStart+1)
		acquire.Expiry, extend.Expiry = time.Hour, time.Hour
		w.wants(issued(bubbleStart+1), acquire)
		for range 3 {
			time.Sleep(50 * time.Minute)
			w.wants(protocol.Answer{State: protocol.Yes, Fence: extend.Fence}, extend)
			w.wantsKeys("k = a, 1h0m0s", fenceKey+" = 946684800000001 b1, 1h0m0s")
		}
	})
}

func TestShortCounterWithoutPermission(t *testing.T) {
	for _, command := range []string{"PTTL", "PEXPIRE"} {
		inVirtualTime(t, func(w *world) {
			w.Deny(command)
			w.wants(issued(bubbleStart+1), short(fenced("a")))
			w.wantsCounterFor(24 * time.Hour)
		})
	}
}

func TestShortCounterLeavesOtherData(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		w.Set(fenceKey, "another's")
		w.wantsRefusal("BADFENCE the key "+fenceKey+" does not hold the fencing tokens of a lock", short(fenced("a")))
		w.wants(protocol.Answer{State: protocol.Yes}, request(protocol.Acquire, "a"))
		w.wants(protocol.Answer{State: protocol.Yes}, raises(7))
		w.wantsKeys("k = a, 1.5s", fenceKey+" = another's, for ever")
	})
}
