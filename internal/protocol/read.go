package protocol

import (
	"context"
	_ "embed" // for go:embed
	"errors"
	"fmt"
	"time"

	"github.com/redlatch/redlatch/internal/driver/role"
)

// An Entry describes the key of one lock on one node.
type Entry struct {
	Name    string
	Held    bool          // whether the key exists
	Value   string        // the value of the key, or a digest if the value is long and names no holder
	TTL     time.Duration // the key's time to live; [NoExpiry] if the key never expires, 0 if unknown
	Waiting int           // the length of the wait queue; 0 unless the key exists
	Readers ReaderIDs     // the readers that have not expired, if Value is [ReadersMarker]
}

// A Reader is a pool that can report the locks of all clients. Its methods change nothing, and fail on a replica.
// Their errors are those of Ask, and match [ErrUnsupported] if the node cannot or may not report its locks. Both
// methods must respect their context and the timeout, or each poll of a hung node leaves a goroutine behind.
type Reader interface {
	Asker

	// Read returns the entry of the lock req.Name. The request is a valid Check, whose Value does not matter.
	Read(ctx context.Context, req Request) (Entry, error)

	// Scan passes the entries of all string keys that begin with req.Name to the function page. The name is text, not a
	// pattern. Entries can repeat, and include helper keys. Scan calls page after each reply, even without entries, and
	// possibly from several goroutines. The request is like that of Read, and its Timeout applies to each reply.
	Scan(ctx context.Context, req Request, page func([]Entry)) error
}

// ErrNoReader is the error of a node that is not a [Reader]. It matches [ErrUnsupported].
var ErrNoReader = NotSent(&unsupported{
	errors.New("this pool cannot report the locks of other clients"),
	"use one of redlatch's drivers, or implement protocol.Reader",
})

//go:embed scripts/entry.lua
var entryText string

//go:embed scripts/read.lua
var readText string

var readScript = script(role.Repeatable, "ed61d7e41794ea4161d9a13a2e85a317aa877016", replicaText+holdersText+entryText+readText)

var _ Reader = (*Redis)(nil)

// Read implements [Reader]. If the server denies access to the wait queue, Read reports no waiting clients.
func (r *Redis) Read(ctx context.Context, req Request) (Entry, error) {
	c := conversation{redis: r, ctx: ctx, start: time.Now(), Request: Request{Timeout: req.Timeout, Detour: req.Detour}}
	var reply any
	var err error
	queue := helperKey(req.Name, queueKind)
	if queue != "" {
		reply, err = c.eval(&readScript, []any{"EVALSHA", readScript.hash, int64(3), req.Name, queue, helperKey(req.Name, readersKind)})
	}
	if queue == "" || refusesKeys(err) {
		reply, err = c.eval(&readScript, []any{"EVALSHA", readScript.hash, int64(1), req.Name})
	}
	if err != nil {
		return Entry{}, err
	}
	fields, ok := reply.([]any)
	if ok && len(fields) == 0 {
		return Entry{Name: req.Name}, nil
	}
	if e, ok := entryOf(req.Name, fields); ok {
		return e, nil
	}
	return Entry{}, malformed("read")
}

// entryOf converts the results of entry.lua into an Entry.
func entryOf(name string, fields []any) (Entry, bool) {
	if len(fields) != 3 {
		return Entry{}, false
	}
	r := tuple{elements: fields}
	value, readers, ok := holdersOf(fields[0])
	ttl := r.number(1)
	waiting := r.number(2)
	if ttl == 0 { // the key is about to expire; a TTL of 0 would mean unknown
		ttl = 1
	}
	return Entry{Name: name, Held: true, Value: value, TTL: ttlOf(ttl), Waiting: int(waiting), Readers: NewReaderIDs(readers)}, ok && !r.mistyped
}

// malformed returns the error for an unexpected reply. It does not quote the reply, which might contain a lock's value.
func malformed(script string) error { return fmt.Errorf("pool: %s: unexpected reply", script) }
