package sim

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/waitqueue"
	"github.com/redlatch/redlatch/pool"
)

// A permitQueue contains the wait queue and the offers for the permits of lock 0.
type permitQueue struct {
	waitqueue.Permits
	expires int64 // in milliseconds on the server's clock
}

// clone returns a copy of q that shares no memory with q.
func (q permitQueue) clone() permitQueue {
	q.Waiting, q.Offers = slices.Clone(q.Waiting), maps.Clone(q.Offers)
	return q
}

// permitQueue returns the wait queue of the permits. The result is empty if the queue has expired.
func (s *server) permitQueue(t time.Duration) *permitQueue {
	if s.milliseconds(t) > s.permits.expires {
		s.permits = permitQueue{}
	}
	return &s.permits
}

var errNoPermits = &pool.ServerError{Message: "NOPERM No permissions to access a key"}

// offerPermits simulates the script permit.lua.
func (s *server) offerPermits(t time.Duration, args []any) (any, error) {
	if s.spec.refusesPermits {
		return nil, errNoPermits
	}
	keys := args[2].(int64)
	own := args[3+keys:]
	has := func(word string) bool { return strings.Contains(own[5].(string), word) }
	req := protocol.Request{
		Value: own[0].(string), Inbox: own[3].(string), Waited: time.Duration(own[4].(int64)) * time.Microsecond, Listens: has("listens"),
		Permits: &protocol.PermitRequest{
			Permits: int(own[1].(int64)), First: int(own[2].(int64)), Count: int(keys) - 2,
			Collect: has("collect"), Decline: has("decline"), Leave: has("leave"),
		},
	}
	q := s.permitQueue(t)
	q.expires = s.milliseconds(t) + protocol.QueueTTL.Milliseconds()
	a := q.Serve(s.around(t), req, func(permit int) (time.Duration, bool) {
		name := args[5+(permit-req.Permits.First+req.Permits.Permits)%req.Permits.Permits]
		k := s.find(lockIndex(name), t)
		return time.Duration(k.expires-s.milliseconds(t)) * time.Millisecond, k.value != ""
	})
	subscribed := int64(1)
	if a.NotSubscribed {
		subscribed = 0
	}
	reply := []any{int64(a.Permits.Place), int64(a.Permits.Free), a.Permits.Next.Milliseconds(), subscribed}
	for _, o := range a.Permits.Offers {
		reply = append(reply, int64(o.Permit), o.Value)
	}
	if a.Permits.Head != "" {
		reply = append(reply, int64(-1), a.Permits.Head)
	}
	return reply, nil
}

// pass simulates the script pass.lua.
func (s *server) pass(t time.Duration, args []any) (any, error) {
	if s.spec.refusesPermits {
		return nil, errNoPermits
	}
	released := s.handOver(t, args)
	lock, queue, offers, own := args[3], args[5], args[6], args[7:]
	inbox, value := own[2], own[4]
	permits, _ := strconv.ParseInt(own[5].(string), 10, 64)
	permit, _ := strconv.ParseInt(own[6].(string), 10, 64)
	offered, err := s.offerPermits(t, []any{"EVAL", "permit", int64(3), queue, offers, lock, value, permits, permit, inbox, int64(0), "leave"})
	return append([]any{released}, offered.([]any)...), err
}
