package move

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/redlatch/redlatch/cmd/redlatch/internal/servers"
	"github.com/redlatch/redlatch/cmd/redlatch/internal/status"
	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/internal/survey"
	"github.com/redlatch/redlatch/pool"
	"github.com/redlatch/redlatch/quorum"
)

var errNoTTL = errors.New("the server does not report when keys expire: give the user the permission +pttl")

// A side reads the previous servers, or the new ones. It does not ask a server again after a failure, so that a hung
// server costs one timeout. It is safe for concurrent use.
type side struct {
	*servers.Configuration

	mu   sync.Mutex
	errs []error // the first error of each server; guarded by mu
}

func newSide(c *servers.Configuration) *side {
	return &side{Configuration: c, errs: make([]error, len(c.Servers))}
}

// A selection contains the keys that a list of names stands for.
type selection struct {
	keys      []string // sorted; an exact name is included even if it has no key
	hidden    []string // the exact names whose permits the user may not read
	unmatched []string // the prefixes without keys, and the exact names without permits
	partial   bool     // a server has refused the search for other locks of redlatch
}

// find returns the keys that the names select on any server. It adds all locks of redlatch, so that a wrong or forgotten
// name hides none.
func (s *side) find(ctx context.Context, names []string) (found selection) {
	found.keys, found.partial = s.signed(ctx, "")
	if found.partial {
		found.keys = append(found.keys, s.signedNear(ctx, names)...)
	}
	for _, name := range names {
		var keys []string
		var denied bool
		if prefix, isPrefix := strings.CutSuffix(name, "*"); isPrefix {
			keys = s.scan(ctx, prefix)
		} else {
			keys, denied = s.permits(ctx, name)
			found.keys = append(found.keys, name)
		}
		found.keys = append(found.keys, keys...)
		if denied {
			found.hidden = append(found.hidden, name)
		}
		if len(keys) == 0 {
			found.unmatched = append(found.unmatched, name)
		}
	}
	slices.Sort(found.keys)
	found.keys = slices.Compact(found.keys)
	return found
}

// scan returns the string keys that begin with prefix, except helper keys.
func (s *side) scan(ctx context.Context, prefix string) (keys []string) {
	request := func(ctx context.Context, server *servers.Server, timeout time.Duration) (survey.Scan, error) {
		return status.Scan(ctx, server, timeout, prefix, func(int) {})
	}
	for _, r := range ask(ctx, s, request) {
		for key := range r.Value {
			if !survey.IsHelperKey(key) {
				keys = append(keys, key)
			}
		}
	}
	return keys
}

// signedNear is like signed, for a user with the right to a part of the keys, such as app:*. It searches the shortest permitted
// beginning of each name that ends in a colon.
func (s *side) signedNear(ctx context.Context, names []string) (keys []string) {
	refused := make(map[string]bool) // has an entry for each searched prefix
	for _, name := range names {
		prefix := ""
		for segment := range strings.SplitAfterSeq(name, ":") {
			prefix += segment
			if _, searched := refused[prefix]; !searched && strings.HasSuffix(segment, ":") {
				var found []string
				found, refused[prefix] = s.signed(ctx, prefix)
				keys = append(keys, found...)
			}
			if !refused[prefix] {
				break
			}
		}
	}
	return keys
}

// signed returns the keys with the prefix whose values come from redlatch, and whether a server has refused the search.
func (s *side) signed(ctx context.Context, prefix string) (keys []string, refused bool) {
	return s.search(ctx, protocol.ErrUnsupported, func(ctx context.Context, server *servers.Server, timeout time.Duration) ([]string, error) {
		entries, err := status.ScanSigned(ctx, server, timeout, prefix)
		return slices.DeleteFunc(slices.Collect(maps.Keys(entries)), survey.IsHelperKey), err
	})
}

// permits returns the keys of the held permits of a lock, and whether a server has denied access to such keys.
func (s *side) permits(ctx context.Context, name string) (keys []string, denied bool) {
	return s.search(ctx, servers.ErrPermitsDenied, func(ctx context.Context, server *servers.Server, timeout time.Duration) ([]string, error) {
		return server.Permits(ctx, timeout, name)
	})
}

// search returns the keys that a request finds on any server, and whether a server has answered with the given refusal. Such
// a server has not failed, because the named keys can still be readable.
func (s *side) search(ctx context.Context, refusal error, request servers.Request[[]string]) (keys []string, refused bool) {
	type answer struct {
		keys    []string
		refused bool
	}
	tolerant := func(ctx context.Context, server *servers.Server, timeout time.Duration) (answer, error) {
		keys, err := request(ctx, server, timeout)
		if errors.Is(err, refusal) {
			return answer{refused: true}, nil
		}
		return answer{keys: keys}, err
	}
	for _, r := range ask(ctx, s, tolerant) {
		keys = append(keys, r.Value.keys...)
		refused = refused || r.Value.refused
	}
	return keys, refused
}

// registrations returns the name of each server, and the lists that clients have registered there. A server that does not
// report them has the name hiddenName.
func (s *side) registrations(ctx context.Context) (all []protocol.Registrations) {
	hidden := protocol.Registrations{Name: hiddenName}
	request := func(ctx context.Context, server *servers.Server, timeout time.Duration) (protocol.Registrations, error) {
		registered, err := server.Pool.(protocol.Registrar).Register(ctx, protocol.Registration{Timeout: timeout})
		if errors.As(err, new(*pool.ServerError)) {
			return hidden, nil // the locks can still be readable
		}
		return registered, err
	}
	for _, r := range ask(ctx, s, request) {
		if r.Err != nil {
			r.Value = hidden
		}
		all = append(all, r.Value)
	}
	return all
}

// read asks all servers for one key.
func (s *side) read(ctx context.Context, key string) view {
	request := func(ctx context.Context, server *servers.Server, timeout time.Duration) (protocol.Entry, error) {
		e, err := server.Pool.(protocol.Reader).Read(ctx, protocol.Request{Op: protocol.Check, Name: key, Value: "read", Timeout: timeout})
		switch {
		case isOtherType(err):
			return protocol.Entry{}, nil
		case e.Held && e.TTL == 0:
			return protocol.Entry{}, errNoTTL
		}
		return e, err
	}
	return viewOf(s.Rule(), ask(ctx, s, request))
}

// isOtherType reports whether err means that a key is not a string. Redis 6 puts the code in the middle of its message.
func isOtherType(err error) bool {
	var reply *pool.ServerError
	return errors.As(err, &reply) && strings.Contains(reply.Message, "WRONGTYPE Operation against a key")
}

// ask sends a request to the servers that have not failed, and waits for all of them.
func ask[T any](ctx context.Context, s *side, request servers.Request[T]) []servers.Reply[T] {
	failures := s.failures()
	unlessFailed := func(ctx context.Context, server *servers.Server, timeout time.Duration) (none T, err error) {
		if err := failures[slices.Index(s.Servers, server)]; err != nil {
			return none, err
		}
		return request(ctx, server, timeout)
	}
	replies := servers.AskInSteps(ctx, s.Configuration, unlessFailed, func([]servers.Reply[T]) bool { return false })
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, r := range replies {
		s.errs[i] = cmp.Or(s.errs[i], r.Err)
	}
	return replies
}

// failures returns an error or nil for each server.
func (s *side) failures() []error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.errs)
}

// hasQuorum reports whether a quorum of the servers has answered each request.
func (s *side) hasQuorum() bool {
	var votes quorum.Votes
	for i, err := range s.failures() {
		votes.Cast(i, err == nil)
	}
	return s.Rule().Judge(votes) == quorum.Won
}
