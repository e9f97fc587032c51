package memory

import (
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/waitqueue"
)

// serveReader serves a request with AsReader. The caller holds mu.
func (n *Node) serveReader(req protocol.Request, now time.Time) (protocol.Answer, error) {
	k, found := n.find(req.Name, now)
	expires, reads := k.readers[req.Value]
	switch {
	case found && k.readers == nil && k.value != req.Value: // a writer holds the lock
		return n.serve(req, now)
	case req.Op == protocol.Acquire:
		return n.join(req, k, now)
	case req.Op == protocol.Release && reads:
		n.depart(req, k.readers, now)
		return protocol.Answer{State: protocol.Yes}, nil
	case req.Op == protocol.Release:
		return n.serve(req, now)
	case !reads:
		return protocol.Answer{State: protocol.Absent}, nil
	case req.Op == protocol.Check:
		expires = lengthened(expires, req, now)
		k.readers[req.Value] = expires
		n.mark(req.Name, k.readers)
		return protocol.Answer{State: protocol.Yes, TTL: key{ends: expires}.left(now)}, nil
	}
	k.readers[req.Value] = ends(req, now)
	n.mark(req.Name, k.readers)
	return protocol.Answer{State: protocol.Yes}, nil
}

// join serves the Acquire of a reader if no writer holds the lock. The caller holds mu.
func (n *Node) join(req protocol.Request, k key, now time.Time) (protocol.Answer, error) {
	if err := n.quarantine(req.Guard, now); err != nil {
		return protocol.Answer{}, err
	}
	a := protocol.Answer{State: protocol.Yes, Guarded: req.Guard > 0}
	if _, reads := k.readers[req.Value]; reads {
		a.Owner = req.Value
	} else if writer := n.writerBefore(req, k, now); writer != "" {
		refusal, err := n.acquire(req, now)
		refusal.Next = writer
		return refusal, err
	}
	if k.readers == nil {
		k.readers = make(waitqueue.Readers)
	}
	if end := ends(req, now); end.After(k.readers[req.Value]) {
		k.readers[req.Value] = end
	}
	n.inQueue(req.Name, now, func(q *waitqueue.Queue, s waitqueue.Server) {
		q.Leave(req)
		q.ReserveForReaders(s, k.readers)
	})
	n.mark(req.Name, k.readers)
	if req.Wait {
		a.Place = protocol.Joined
	}
	return a, nil
}

// writerBefore returns the value of a writer that the reader must wait for, or "". If there is such a writer, a free
// lock is reserved for the first client in the queue. The caller holds mu.
func (n *Node) writerBefore(req protocol.Request, k key, now time.Time) (writer string) {
	if k.value == req.Value {
		return ""
	}
	n.inQueue(req.Name, now, func(q *waitqueue.Queue, s waitqueue.Server) {
		writer = q.WriterBefore(s, req)
		if writer != "" && k.value == "" {
			n.set(req.Name, q.TakeFirst(s), now.Add(protocol.Reservation))
		}
	})
	return writer
}

// depart removes a reader. The last reader releases the lock like a writer. The caller holds mu.
func (n *Node) depart(req protocol.Request, readers waitqueue.Readers, now time.Time) {
	delete(readers, req.Value)
	if len(readers) > 0 {
		n.mark(req.Name, readers)
	} else {
		n.set(req.Name, req.Value, now.Add(protocol.Reservation))
	}
	n.serve(req, now)
}

// mark stores the marker, which lasts as long as the last reader. The caller holds mu.
func (n *Node) mark(name string, readers waitqueue.Readers) {
	n.store(name, key{protocol.ReadersMarker, readers.Last(), readers})
}
