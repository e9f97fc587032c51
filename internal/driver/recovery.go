package driver

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/redlatch/redlatch/internal/protocol"
	"github.com/redlatch/redlatch/pool"
)

// reloadPause is the minimum time between two reloads of a cluster's slots.
const reloadPause = time.Second

// A Recovery makes the client of a Redis Cluster reload its slots if a master may be gone. Go-redis 9 can keep
// using a silent master for up to a minute, and go-redis 8 even keeps dialling a dead one. After Use and Share, a
// Recovery is safe for concurrent use.
type Recovery struct {
	Reload   func(context.Context) // nil unless the client is a cluster client of go-redis
	PoolSize int                   // see [protocol.Sized]

	state *State
}

// Use sets the exported fields of r for the given clients. It ignores clients of unknown types.
func (r *Recovery) Use(clients ...any) {
	for _, client := range clients {
		if reload := reloader(client); reload != nil {
			r.Reload = reload
		}
		if size := PoolSize(client); size > 0 {
			r.PoolSize = size
		}
	}
}

// Share makes the limit on reloads apply to all Recoveries with the same State together.
func (r *Recovery) Share(s *State) { r.state = s }

// Ask passes req to the given function, which is the Ask method of a pool.
func (r *Recovery) Ask(ctx context.Context, req protocol.Request, ask func(context.Context, protocol.Request) (protocol.Answer, error)) (protocol.Answer, error) {
	if req.Detour { // the server is silent
		r.reload(ctx)
	}
	a, err := ask(ctx, req)
	r.observe(ctx, err)
	return a, err
}

// observe reloads the slots if a request might have failed because its server has died or is cut off.
func (r *Recovery) observe(ctx context.Context, err error) {
	if err == nil || errors.Is(err, context.Canceled) {
		return
	}
	var refusal *pool.ServerError
	if !errors.As(err, &refusal) || strings.HasPrefix(refusal.Message, "CLUSTERDOWN") {
		r.reload(ctx)
	}
}

// reload reloads the slots in the background, unless that was done recently.
func (r *Recovery) reload(ctx context.Context) {
	if r.Reload == nil {
		return
	}
	r.state.mu.Lock()
	defer r.state.mu.Unlock()
	if now := time.Now(); !now.Before(r.state.nextReload) {
		r.state.nextReload = now.Add(reloadPause)
		values := context.WithoutCancel(ctx)
		go Try(func() { r.Reload(values) })
	}
}
