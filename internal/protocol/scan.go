package protocol

import (
	"context"
	_ "embed" // for go:embed
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/redlatch/redlatch/internal/driver/role"
)

// Sharded is implemented by a [Commander] whose client might spread keys over several servers.
type Sharded interface {
	// Shards returns a Commander for each master. It returns nil if the client has one server, or cannot name its
	// masters. Shards returns when ctx is done or the timeout has passed.
	Shards(ctx context.Context, timeout time.Duration) ([]Commander, error)
}

//go:embed scripts/scan.lua
var scanText string

var scanScript = script(role.Repeatable, "390e94759b934405a327e793f47478a8b4ef0703", replicaText+holdersText+entryText+scanText)

var (
	errUnknownShards = &unsupported{
		errors.New("pool: the keys are spread over several servers, but the driver cannot name them"),
		"use a cluster client or a Ring of go-redis v8 or later, rueidis or valkey-go",
	}
	errKeysChanged = &unsupported{
		errors.New("pool: locks cannot be listed, because the client changes keys in another way than by adding a prefix"),
		"use WithPrefix instead of the hook",
	}
)

// listingNeeds is the remedy if a server denies scan.lua.
const listingNeeds = "to list locks, the server must let scripts read undeclared keys, and the user needs +scan and the right to all keys with this prefix; use a longer prefix, or " + givePermissions

// Scan implements [Reader]. It runs SCAN in a script, on all masters at the same time. If a hook of the client adds a
// prefix to keys, Scan reports only the keys with this prefix, and removes the prefix from their names.
func (r *Redis) Scan(ctx context.Context, req Request, page func([]Entry)) error {
	added, shards, err := r.locate(ctx, req)
	if err == nil {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		var all sync.WaitGroup
		var first sync.Once
		for _, shard := range shards {
			all.Go(func() {
				if failure := NewRedis(shard).scan(ctx, req, added, page); failure != nil {
					first.Do(func() { err = failure })
					cancel()
				}
			})
		}
		all.Wait()
	}
	if denied(err) {
		return &unsupported{err, listingNeeds}
	}
	return err
}

// locate returns the prefix that the client adds to keys, and the servers that store the keys.
func (r *Redis) locate(ctx context.Context, req Request) (added string, shards []Commander, err error) {
	sample := req.Name + "redlatch-sample"
	reply, err := r.runScan(ctx, req, int64(1), sample)
	if err != nil {
		return "", nil, err
	}
	if len(reply) != 2 {
		return "", nil, malformed("scan")
	}
	key, _ := reply[0].(string)
	added, ok := strings.CutSuffix(key, sample)
	if !ok {
		return "", nil, errKeysChanged
	}
	if s, ok := r.commander.(Sharded); ok {
		if shards, err = s.Shards(ctx, req.Timeout); len(shards) > 0 || err != nil {
			return added, shards, err
		}
	}
	if reply[1] == int64(1) || r.spreads() {
		return "", nil, errUnknownShards
	}
	return added, []Commander{r.commander}, nil
}

// scan reads all pages of one server.
func (r *Redis) scan(ctx context.Context, req Request, added string, page func([]Entry)) error {
	for cursor := "0"; ; {
		reply, err := r.runScan(ctx, req, int64(0), cursor, added, req.Name)
		if err != nil {
			return err
		}
		if len(reply)%4 != 1 {
			return malformed("scan")
		}
		entries := make([]Entry, 0, len(reply)/4)
		for fields := range slices.Chunk(reply[1:], 4) {
			name, named := fields[0].(string)
			e, ok := entryOf(name, fields[1:])
			if !named || !ok {
				return malformed("scan")
			}
			entries = append(entries, e)
		}
		page(entries)
		switch cursor, _ = reply[0].(string); cursor {
		case "":
			return malformed("scan")
		case "0":
			return nil
		}
	}
}

// runScan runs scan.lua. The arguments begin with the number of keys.
func (r *Redis) runScan(ctx context.Context, req Request, args ...any) ([]any, error) {
	c := conversation{redis: r, ctx: ctx, start: time.Now(), Request: Request{Timeout: req.Timeout, Detour: req.Detour}}
	reply, err := c.eval(&scanScript, append([]any{"EVALSHA", scanScript.hash}, args...))
	list, _ := reply.([]any)
	return list, err
}
