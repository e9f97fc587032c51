package memory

import (
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/waitqueue"
)

// offerPermits serves a request that has the field Permits. The caller holds mu.
func (n *Node) offerPermits(req protocol.Request, now time.Time) protocol.Answer {
	q := n.permits[req.Name]
	a := q.Serve(n.server(now), req, func(permit int) (time.Duration, bool) {
		k, found := n.find(protocol.PermitKey(req.Name, permit), now)
		return k.left(now), found
	})
	switch {
	case q.Empty():
		delete(n.permits, req.Name)
	case n.permits == nil:
		n.permits = map[string]waitqueue.Permits{req.Name: q}
	default:
		n.permits[req.Name] = q
	}
	return a
}

// pass serves a release that has the field Pass. The caller holds mu.
func (n *Node) pass(req protocol.Request, now time.Time) (protocol.Answer, error) {
	a, err := n.serve(req, now)
	p := req.Pass
	applies := req.HandOver && protocol.HasHelperKeys(p.Name) && req.Name == protocol.PermitKey(p.Name, p.Permit)
	if err != nil || !applies {
		return a, err
	}
	leave := &protocol.PermitRequest{Permits: p.Permits, First: p.Permit, Count: 1, Leave: true}
	a.Permits = n.offerPermits(protocol.Request{Name: p.Name, Value: p.Value, Permits: leave}, now).Permits
	return a, nil
}
