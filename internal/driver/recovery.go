package driver

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"time"

	"github.com/redlatch/redlatch/pool"
)

const (
	// connectTime is how long the client may connect after a request has given up. It is the default dial timeout of
	// go-redis and rueidis.
	connectTime = 5 * time.Second

	// reloadPause is the minimum time between two reloads of a cluster's slots.
	reloadPause = time.Second
)

// A Recovery helps a client to reach its server after requests have failed. The zero value is ready for use, and is
// safe for concurrent use.
//
// A client abandons a handshake together with its command. If the handshake takes longer than each call, no call ever
// succeeds. After a request has given up, a Recovery therefore connects in the background, with a request that changes
// nothing. The abandoned command cannot do that job, because it must not be sent after its call has returned.
type Recovery struct {
	// Reload makes the client reload the slots of its Redis Cluster. It is nil for other clients.
	Reload func(context.Context)

	connecting, reloading atomic.Bool
}

// Ask passes req to the given function, which is the Ask method of a pool.
func (r *Recovery) Ask(ctx context.Context, req pool.Request, ask func(context.Context, pool.Request) (pool.Answer, error)) (pool.Answer, error) {
	if ctx.Err() != nil {
		return ask(ctx, req)
	}
	if req.Detour { // the server is silent
		r.reload(ctx)
	}
	a, err := ask(ctx, req)
	if err == nil {
		return a, nil
	}
	if masterMayBeGone(err) {
		r.reload(ctx)
	}
	gaveUp := errors.Is(err, pool.ErrNoAnswer) || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)
	if gaveUp && !req.Detour && r.connecting.CompareAndSwap(false, true) {
		check := pool.Request{Op: pool.Check, Name: req.Name, Value: req.Value} // without a Timeout, it joins no batch
		go func() {
			defer r.connecting.Store(false)
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), connectTime)
			defer cancel()
			ask(ctx, check)
		}()
	}
	return a, err
}

// masterMayBeGone reports whether a request might have failed because its server has died or is cut off.
func masterMayBeGone(err error) bool {
	var refusal *pool.ServerError
	if errors.As(err, &refusal) {
		return strings.HasPrefix(refusal.Message, "CLUSTERDOWN")
	}
	return !errors.Is(err, context.Canceled)
}

// reload calls Reload in the background, unless it has just done so. Go-redis up to v9.23 would otherwise keep dialling
// a dead master for up to a minute.
func (r *Recovery) reload(ctx context.Context) {
	if r.Reload == nil || !r.reloading.CompareAndSwap(false, true) {
		return
	}
	go func() {
		r.Reload(context.WithoutCancel(ctx))
		time.AfterFunc(reloadPause, func() { r.reloading.Store(false) })
	}()
}

// Reloader returns the value for [Recovery.Reload]. It uses the first of the clients that is a cluster client of go-redis.
func Reloader(clients ...any) func(context.Context) {
	for _, c := range clients {
		switch c := c.(type) {
		case interface{ ReloadState(context.Context) }:
			return c.ReloadState
		case interface{ ReloadState() error }: // before v8
			return func(context.Context) { c.ReloadState() }
		}
	}
	return nil
}
