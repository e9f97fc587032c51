package scripts

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// passes returns the release of one of k permits by "holder", which has waited with the given value.
func passes(value, inbox string, permit, k int) protocol.Request {
	req := request(protocol.Release, "holder")
	req.Name, req.Inbox, req.HandOver = protocol.PermitKey("k", permit), inbox, true
	req.Pass = &protocol.Pass{Name: "k", Value: value, Permits: k, Permit: permit}
	return req
}

// saturate takes both of two permits. The client "a" holds permit 0 and keeps its offer, and "b" and "c" wait.
func (w *world) saturate() *inbox {
	in := w.listen("in")
	w.occupy(1)
	w.wantsPlace(seeks("a", "in", 2), 0, offerOf(0, "a"))
	w.occupy(0)
	w.wantsPlace(seeks("b", "in", 2), 1)
	w.wantsPlace(seeks("c", "in", 2), 2)
	return in
}

func TestReleaseOffersItsPermitOnce(t *testing.T) {
	for _, hold := range []time.Duration{0, 3 * protocol.Reservation} {
		inVirtualTime(t, func(w *world) {
			in := w.saturate()
			time.Sleep(hold)
			w.wantsPlace(passes("a", "in", 0, 2), 0, offerOf(0, "a"))
			in.wants("permit 0 b")
			w.wantsState(protocol.Absent, passes("a", "in", 0, 2))
			w.Set("k", "next")
			w.wantsState(protocol.Other, passes("a", "in", 0, 2))
			in.wants()
			w.wantsSeekers("in 2 c")
			w.wantsState(protocol.Yes, request(protocol.Check, "next"))
		})
	}
}

func TestPermitZeroGoesToTheClientOfAPlainLock(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		in := w.saturate()
		w.wantsState(protocol.Other, waits("plain", "in"))
		w.wantsPlace(passes("a", "in", 0, 2), 0, offerOf(0, "a"))
		in.wants("plain")
		w.wantsSeekers("in 2 b", "in 2 c")
	})
}

func TestFailedOfferDoesNotHideTheRelease(t *testing.T) {
	for name, fault := range map[string]func(w *world){
		"no TIME":     func(w *world) { w.Deny("TIME") },
		"no ZREM":     func(w *world) { w.Deny("ZREM") },
		"no ZADD":     func(w *world) { w.Deny("ZADD") },
		"wrong type":  func(w *world) { w.Del(offersKey); w.Set(offersKey, "data") },
		"moving slot": (*world).moveSlot,
		"moving slot with all keys": func(w *world) {
			w.wantsState(protocol.Other, waits("plain", ""))
			w.moveSlot()
		},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(w *world) {
				w.saturate()
				fault(w)
				w.wants(protocol.Answer{State: protocol.Yes}, passes("a", "in", 0, 2))
				if w.Exists("k") {
					w.Error("the permit is still taken")
				}
			})
		})
	}
}

// A filter shows each command to a function, which can change the command, or refuse it with an error.
type filter struct {
	protocol.Commander
	see func(args []any) error
}

func (f filter) Do(ctx context.Context, timeout time.Duration, args ...any) (any, bool, error) {
	args = slices.Clone(args)
	if err := f.see(args); err != nil {
		return nil, false, err
	}
	return f.Commander.Do(ctx, timeout, args...)
}

func TestRefusedPassKeepsBothQueues(t *testing.T) {
	for _, refusal := range []string{"ERR unknown script", "NOPERM No permissions to access a key", "CROSSSLOT Keys", "DENIED"} {
		inVirtualTime(t, func(w *world) {
			in, refused := w.saturate(), 0
			w.node = protocol.NewRedis(filter{w.node.Commander(), func(args []any) error {
				if refusal == "" || scriptText(args) != protocol.Scripts()["pass"].Text {
					return nil
				}
				refused++
				return &pool.ServerError{Message: refusal}
			}})
			w.wantsState(protocol.Other, waits("plain", "in"))
			w.wants(protocol.Answer{State: protocol.Yes}, passes("a", "in", 0, 2))
			w.wants(protocol.Answer{State: protocol.Yes}, passes("other", "in", 1, 2))
			w.wantsPlace(quits("other", "in", 2), 0)
			in.wants("plain", "permit 1 b")
			if refused != 1 {
				w.Errorf("%s: got %d refusals, want 1", refusal, refused)
			}

			refusal = ""
			time.Sleep(10 * time.Second)
			w.occupy(1)
			w.wantsPlace(passes("b", "in", 1, 2), 0)
			in.wants("permit 1 c")
		})
	}
}

func TestPassIsIgnoredIfOnlyTheLockIsRenamed(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		w.Set("app:k", "holder")
		byWrapper := passes("a", "", 0, 2)
		byWrapper.Name = "app:k"
		w.wants(protocol.Answer{State: protocol.Yes}, byWrapper)

		w.Set("app:k", "holder")
		w.node = protocol.NewRedis(filter{w.node.Commander(), func(args []any) error {
			args[3] = "app:" + args[3].(string)
			return nil
		}})
		w.wants(protocol.Answer{State: protocol.Yes}, passes("a", "", 0, 2))
		w.wantsKeys()
	})
}

func TestInvalidPassIsNotSent(t *testing.T) {
	for name, change := range map[string]func(*protocol.Request){
		"an acquire":     func(r *protocol.Request) { r.Op = protocol.Acquire },
		"a retention":    func(r *protocol.Request) { r.RetainAs, r.RetainUntil = "kept", time.Now().Add(time.Hour) },
		"a booking":      func(r *protocol.Request) { r.Booking = 1 },
		"no such permit": func(r *protocol.Request) { r.Pass.Permit = 2 },
	} {
		req := passes("a", "", 0, 2)
		change(&req)
		if err := req.Validate(); !errors.Is(err, pool.ErrNotSent) {
			t.Errorf("%s: got %v, want ErrNotSent", name, err)
		}
	}
}
