package servers

import (
	"context"
	"errors"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch/internal/protocol"
)

// ErrPermitsDenied is returned by [Server.Permits] if the user may not read the keys of the permits.
var ErrPermitsDenied = errors.New("the user may not read the keys of the permits")

// Permits returns the existing keys of a lock's permits, except permit 0. It needs no permission to scan, because it asks
// for each possible key. The timeout applies to each of its two round trips.
func (s *Server) Permits(ctx context.Context, timeout time.Duration, name string) ([]string, error) {
	// A single key goes first, so that a user without the right does not fill the server's ACL LOG.
	if _, err := s.permitsUpTo(ctx, timeout, name, 1); err != nil {
		return nil, err
	}
	return s.permitsUpTo(ctx, timeout, name, protocol.MaxPermits-1)
}

// permitsUpTo implements [Server.Permits] for the permits from 1 to last.
func (s *Server) permitsUpTo(ctx context.Context, timeout time.Duration, name string, last int) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	pipeline := s.client.Pipeline()
	lengths := make(map[string]*redis.IntCmd)
	for permit := 1; permit <= last; permit++ {
		key := protocol.PermitKey(name, permit)
		lengths[key] = pipeline.StrLen(ctx, key)
	}
	switch _, err := pipeline.Exec(ctx); {
	case redis.HasErrorPrefix(err, "NOPERM"):
		return nil, ErrPermitsDenied
	case err != nil:
		return nil, err
	}
	var keys []string
	for key, length := range lengths {
		if length.Val() > 0 {
			keys = append(keys, key)
		}
	}
	return keys, nil
}
