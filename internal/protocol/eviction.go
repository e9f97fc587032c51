package protocol

import (
	"context"
	_ "embed" // for go:embed
	"errors"
	"strings"
	"time"

	"github.com/redlatch/redlatch/internal/driver/role"
)

// An EvictionError means that a node has refused an Acquire because its memory is nearly full, it has begun to evict keys, and it
// would evict locks first. Ask and DryRun return it inside a [*ServerError]: see Request.CheckMemory. The refusal ends when the server has
// room again, or another policy.
type EvictionError struct {
	Policy string // the server's maxmemory-policy

	// These fields are those that the Answer would have had.
	Server string
	Origin *Origin
}

const (
	evictionCode   = "EVICTION "
	evictionRemedy = "set maxmemory-policy noeviction, raise maxmemory, or keep the locks on another server"
)

// Error returns the reason for the refusal, and what to do.
func (e *EvictionError) Error() string { return e.reason() + ": " + evictionRemedy }

// Refusal returns e as the error of a request.
func (e *EvictionError) Refusal() error { return &ServerError{Message: e.reason(), Err: e} }

func (e *EvictionError) reason() string {
	return evictionCode + "the server's memory is nearly full, and its maxmemory-policy " + e.Policy + " would evict locks first"
}

// EvictionOf returns the EvictionError that err is or wraps, or nil.
func EvictionOf(err error) *EvictionError {
	e, _ := errors.AsType[*EvictionError](err)
	return e
}

// MemoryUnknown asks a server to read its memory: see Request.Look.
const MemoryUnknown = "?"

//go:embed scripts/eviction.lua
var evictionText string

//go:embed scripts/inspectmemory.lua
var inspectMemoryText string

var inspectMemoryScript = script(role.Repeatable, "78ecd28f877a39ba338209aed49230a352433487", infoFieldText+evictionText+inspectMemoryText)

// evictionRefusal returns an error if reply is the refusal of look.lua, and nil otherwise. Like guardRefusal, it is only for the
// replies of scripts that acquire or inspect.
func evictionRefusal(reply any) error {
	text, _ := reply.(string)
	text, refused := strings.CutPrefix(text, evictionCode)
	if !refused {
		return nil
	}
	policy, seen, _ := strings.Cut(text, " ")
	server, origin, valid := parseSeen(seen)
	if !valid {
		return unexpected(Acquire, reply)
	}
	return (&EvictionError{Policy: policy, Server: server, Origin: origin}).Refusal()
}

// inspectMemory implements DryRun for a request with CheckMemory.
func (r *Redis) inspectMemory(ctx context.Context, timeout time.Duration, name string) error {
	c := conversation{redis: r, ctx: ctx, start: time.Now(), Request: Request{Timeout: timeout}}
	reply, err := c.eval(&inspectMemoryScript, []any{"EVALSHA", inspectMemoryScript.hash, int64(1), name})
	if err != nil {
		return err
	}
	return evictionRefusal(reply)
}
