package asone

import (
	"context"
	"sync/atomic"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/pool/memory"
)

// A store contains the keys of a server. Its memory can be full.
type store struct {
	*memory.Node
	full atomic.Bool
}

var errFull = &pool.ServerError{Message: "OOM command not allowed when used memory > 'maxmemory'."}

// Ask implements [pool.Pool]. A full store answers as the scripts do on a full Redis, which rejects only a first write
// that needs memory. The scripts of readers and of the queue for permits begin with a deletion, so they still work.
func (s *store) Ask(ctx context.Context, req protocol.Request) (protocol.Answer, error) {
	needsMemory := req.Op == protocol.Acquire && !req.AsReader && !req.OwnKey
	if !needsMemory || !s.full.Load() {
		return s.Node.Ask(ctx, req)
	}
	entry, err := s.Node.Read(ctx, req)
	if err != nil {
		return protocol.Answer{}, err
	}
	if req.Wait && entry.Held { // wait.lua reports the holder, but cannot add the client to the queue
		return protocol.Answer{State: protocol.Other, TTL: entry.TTL, Owner: entry.Value, Unwritable: true}, nil
	}
	return protocol.Answer{}, errFull
}
