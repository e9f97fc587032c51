package scripts

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// A bookingDenied is a server whose ACL allows only the keys of the lock and of its wait queue.
type bookingDenied struct{ protocol.Commander }

func (b bookingDenied) Do(ctx context.Context, timeout time.Duration, args ...any) (any, bool, error) {
	if slices.Contains(args, bookingKey) {
		return nil, false, &pool.ServerError{Message: "NOPERM No permissions to access a key"}
	}
	return b.Commander.Do(ctx, timeout, args...)
}

// Without the key of the booking, the clients keep their places and their notifications. They book again later.
func TestBookingKeyIsRefused(t *testing.T) {
	for name, refuse := range map[string]func(*world) protocol.Commander{
		"a moving slot": func(w *world) protocol.Commander { return movingSlot{w.node.Commander(), w.Server} },
		"an ACL":        func(w *world) protocol.Commander { return bookingDenied{w.node.Commander()} },
	} {
		t.Run(name, func(t *testing.T) {
			inEachLua(t, func(w *world, in *inbox) {
				w.join(waits("a", "in"))
				server, refusing, refusals := w.node.Commander(), refuse(w), new(protocol.Refusals)
				w.node = protocol.NewRedisWithRefusals(refusing, refusals)
				w.wants(taken(1499*ms, 1), again(books("a")))
				w.join(books("b"))
				w.node = protocol.NewRedis(refusing) // the holder's process has seen no refusal yet
				w.wants(released, grants("holder"))
				in.wants("a")
				w.wantsQueue("in b")
				w.wantsNoBooking()

				w.node = protocol.NewRedisWithRefusals(server, refusals)
				w.wants(handedTo("a"), again(books("a")))
				time.Sleep(5 * time.Second)
				w.wantsState(protocol.Other, again(books("b")))
				w.wants(released, grants("a"))
				in.wants("booking 7 b")
			})
		})
	}
}

// All three keys exist, so the server runs the script, which then deletes two of them.
func TestBookingEndsInAMovingSlot(t *testing.T) {
	for name, test := range map[string]struct {
		req      protocol.Request
		want     protocol.State
		key      string
		messages []string
	}{
		"a release":         {grants("holder"), protocol.Yes, "k = a, 20s", []string{"booking 7 a"}},
		"the holder leaves": {cancels("holder"), protocol.Yes, "k = a, 20s", []string{"booking 7 a"}},
		"the waiter leaves": {cancels("a"), protocol.Other, "k = holder, 1.499999s", nil},
	} {
		t.Run(name, func(t *testing.T) {
			inEachLua(t, func(w *world, in *inbox) {
				w.join(books("a"))
				w.moveSlot()
				w.wantsState(test.want, test.req)
				in.wants(test.messages...)
				w.wantsKeys(test.key)
			})
		})
	}
}

func TestBookingBehindAProxy(t *testing.T) {
	for _, sharedNode := range []bool{true, false} {
		behindProxy(t, func(w *world) {
			w.listen("in")
			w.wants(protocol.Answer{State: protocol.Yes}, request(protocol.Acquire, "holder"))
			w.wants(taken(1500*ms, 0), books("a"))
			w.wantsKeys("k = holder, 1.5s")
			if !sharedNode {
				w.node = protocol.NewRedis(w.node.Commander())
			}
			w.wants(released, grants("holder"))
			w.wantsKeys()
		})
	}
}
