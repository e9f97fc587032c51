package status

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redlatch/redlatch"
	"github.com/redlatch/redlatch/cmd/redlatch/internal/servers"
	"github.com/redlatch/redlatch/internal/owner"
	"github.com/redlatch/redlatch/internal/protocol"
)

// extraTTL returns the time that Break adds to the expiry of the lock. Without the extra time, the lock could expire
// before Break releases it, and the servers would not notify the next waiting client. The time covers two requests.
func extraTTL(c *servers.Configuration) time.Duration { return max(5*time.Second, 2*c.Patience()) }

// Break releases the lock l, which Query has returned. If the "now" argument is false, Break first waits until the time
// at which the holder expects the lock to expire. If ctx is cancelled during this wait, Break does not release the
// lock, and the lock expires a little later. The options apply to the release.
func Break(ctx context.Context, c *servers.Configuration, l Lock, now bool, options ...redlatch.Option) error {
	value := l.Owner
	// Later readers use the same marker, so a repeated release of the marker could end their lock. A unique value
	// replaces it first, which is possible only if the key has a known expiry.
	if !now || (l.Shared() && l.TTL > 0) {
		value = owner.NewSource("redlatch break on " + owner.Process()).Next()
		ttl, err := forceRelease(ctx, c, l, value)
		if err != nil {
			return err
		}
		if now {
			ttl = 0
		}
		select {
		case <-time.After(ttl):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	locker := c.Locker()
	defer servers.CloseLocker(ctx, locker, servers.SpareTimeout)
	if err := locker.NewMutex(l.Name, append(options, redlatch.WithValue(value))...).Unlock(ctx); err != nil {
		return fmt.Errorf("cannot release the lock: %w", c.Explain(err))
	}
	return nil
}

// errChanged means that the holder has changed since the call of Query.
var errChanged = errors.New("another client has acquired the lock meanwhile, so it was not released: try again")

// forceRelease overwrites the value of the lock's key on all servers, so that the holder can no longer renew the lock.
// It returns how much longer that client might believe that it holds the lock.
func forceRelease(ctx context.Context, c *servers.Configuration, l Lock, value string) (time.Duration, error) {
	request := func(ctx context.Context, s *servers.Server, timeout time.Duration) (protocol.Answer, error) {
		return s.Records().ForceRelease(ctx, timeout, l.Name, l.Owner, value, extraTTL(c))
	}
	changed := func(a protocol.Answer) bool { return a.State == protocol.Yes && a.TTL > 0 }
	won := func(replies []servers.Reply[protocol.Answer]) bool { return servers.Agree(c, replies, changed) }
	replies := servers.Ask(ctx, c, request, func(replies []servers.Reply[protocol.Answer]) bool {
		return won(replies) || servers.Agree(c, replies, func(a protocol.Answer) bool { return !changed(a) })
	})
	ttl, errs := time.Duration(0), make([]error, len(replies))
	for i, r := range replies {
		if errs[i] = r.Err; r.Err == nil && changed(r.Value) {
			ttl = max(ttl, r.Value.TTL)
		}
	}
	switch {
	case won(replies):
		return ttl, nil
	case errors.Join(errs...) != nil:
		return 0, fmt.Errorf("cannot release the lock: %s", c.ErrorTexts(errs))
	}
	return 0, errChanged
}
