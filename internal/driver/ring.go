package driver

import (
	"context"
	"crypto/sha1"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/redlatch/redlatch/internal/protocol"
)

// A Ring of go-redis gives up a server after three failed pings, and sends the keys of that server to the others. Each client
// decides that alone, and such a substitute knows nothing of the locks. So only the home of a key may answer for it: the server
// that the Ring chooses while all its servers are up.

var (
	errMoved      = errors.New("the Ring has given up the server of this name, and no other server knows who holds the lock: the name works again when its server does")
	errRebalanced = Closed(errors.New("the Ring has changed its servers during the command"))

	// ErrPartialRing is the error of a request that needs all servers of a Ring, while one is down.
	ErrPartialRing = errors.New("the Ring has given up a server, whose locks are unknown until it works again")
)

// EchoScript returns its key as the server receives it, after all hooks and wrappers. Hooks expect a value after the key.
const EchoScript = "return KEYS[1]"

// EchoHash is the hash of [EchoScript] for EVALSHA.
var EchoHash = fmt.Sprintf("%x", sha1.Sum([]byte(EchoScript)))

// Rings contains the Rings of go-redis behind a client. It is empty for most clients, and has several elements only behind a
// wrapper. It is safe for concurrent use.
type Rings []any

// RingsOf returns the Rings among the clients, which come from [Unwrap] or [UnwrapAny].
func RingsOf(clients []any) (rings Rings) {
	for _, client := range clients {
		if hasGoRedis([]any{client}, "Ring") {
			rings = append(rings, client)
		}
	}
	return rings
}

// Partial reports whether a Ring has given up one of its servers.
func (r Rings) Partial() bool { return r.layouts().partial() }

// A RingRequest is a command, or several commands for the same key.
type RingRequest struct {
	Key      string
	Releases bool // the request can remove its own key, but never creates one

	// Echo runs [EchoScript] with Key, on the path of the request. It is called only while a server is down.
	Echo func() (any, error)

	// Send sends the request, and keeps the result.
	Send func()
}

// AtHome calls req.Send, unless that might set a key on a substitute. It returns nil if the result of Send comes from the home
// of the key. Otherwise, that result is void, and the error takes its place.
func (r Rings) AtHome(ctx context.Context, req RingRequest) error {
	before := r.layouts()
	keys, err := before.locate(ctx, req)
	if err != nil && !req.Releases {
		return protocol.NotSent(err)
	}
	req.Send() // a release also goes to a substitute, where a retry of the Ring may have set the key
	if err != nil {
		return err
	}
	// The Ring chooses a server again for each retry, and may even have given up the home and taken it back meanwhile.
	after := r.layouts()
	switch {
	case slices.EqualFunc(before, after, ringLayout.same):
		if after.moves(keys) { // not each custom hash shows a change
			return errMoved
		}
		return nil
	case req.Releases: // its repetition would find no key, and a wrong "no key" makes no second holder
		_, err = after.locate(ctx, req)
		return err
	}
	return errRebalanced
}

func (r Rings) layouts() ringLayouts {
	all := make(ringLayouts, len(r))
	for i, ring := range r {
		all[i] = layoutOf(ring)
	}
	return all
}

type ringLayouts []ringLayout

func (all ringLayouts) partial() bool { return slices.ContainsFunc(all, ringLayout.partial) }

// locate returns an error unless req goes to its home. While a server is down, it also returns the keys by which a Ring might
// choose the server of req.
//
// Exclusion: a hook or a wrapper can add a prefix to the key, which then has another home than req.Key.
func (all ringLayouts) locate(ctx context.Context, req RingRequest) (keys []string, err error) {
	i := slices.IndexFunc(all, ringLayout.partial)
	switch {
	case i < 0:
		return nil, nil
	case all[i].home == nil:
		return nil, ErrPartialRing
	}
	reply, err := req.Echo()
	if err != nil {
		return nil, err
	}
	stored := Text(reply)
	keys = []string{stored}
	if stored != req.Key { // the hooks of a server's own client run after the choice of that server
		switch all[i].echo(ctx, req.Key) {
		case req.Key:
		case stored:
			keys = []string{req.Key}
		default:
			keys = []string{req.Key, stored}
		}
	}
	if all.moves(keys) {
		return nil, errMoved
	}
	return keys, nil
}

// moves reports whether a Ring sends one of the keys to a substitute.
func (all ringLayouts) moves(keys []string) bool {
	return slices.ContainsFunc(all, func(l ringLayout) bool { return slices.ContainsFunc(keys, l.moves) })
}

// A ringLayout describes the servers of a Ring at one moment.
type ringLayout struct {
	servers, live int

	// The following fields are nil if the version of go-redis hides them.

	current ringHash                 // spreads keys over the live servers; the Ring replaces it at each change
	home    ringHash                 // spreads keys over all servers; nil while all are live
	clients map[string]reflect.Value // the client of each server, by name; nil while all are live
}

// A ringHash is a ConsistentHash of go-redis. Get returns the name of a server.
type ringHash interface{ Get(key string) string }

func (l ringLayout) partial() bool { return l.live < l.servers }

// same reports whether the Ring shows no change between two layouts.
func (l ringLayout) same(other ringLayout) bool {
	return l.servers == other.servers && l.live == other.live && (!reflect.ValueOf(l.current).Comparable() || l.current == other.current)
}

// moves reports whether the Ring might send key to a substitute.
func (l ringLayout) moves(key string) bool {
	return l.partial() && (l.home == nil || l.home.Get(hashTag(key)) != l.current.Get(hashTag(key)))
}

// echo returns the reply to [EchoScript] through the own client of a live server, or "" if there is none.
func (l ringLayout) echo(ctx context.Context, key string) string {
	return Or(func() string {
		eval := l.clients[l.current.Get(hashTag(key))].MethodByName("Eval")
		args := []reflect.Value{reflect.ValueOf(ctx), reflect.ValueOf(EchoScript), reflect.ValueOf([]string{key}), reflect.ValueOf("")}
		reply, _ := eval.Call(args)[0].Interface().(interface{ Text() (string, error) }).Text()
		return reply
	}, "")
}

// hashTag returns the part of key by which a Ring chooses the server.
func hashTag(key string) string {
	_, rest, _ := strings.Cut(key, "{")
	if tag, _, closed := strings.Cut(rest, "}"); closed && tag != "" {
		return tag
	}
	return key
}
